package carbon

import (
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func TestVersionOf(t *testing.T) {
	for _, c := range []struct {
		file, text, want string
		guessed          bool
	}{
		{VersionFile, "WSO2 API Manager v2.6.0", "2.6.0", false},
		{"updates/product.txt", "wso2am-3.2.0", "3.2.0", true},
		{"repository/conf/carbon.xml", "<!-- <Version>1.0.0</Version> --><Version>2.1.0</Version>", "2.1.0", true},
		{VersionFile, "", "3.0.0", true},
	} {
		dir := kindtest.Install(t, map[string]string{"wso2am-3.0.0/" + c.file: c.text})
		home := dir + "/wso2am-3.0.0"
		if got := VersionOf(home); got != c.want || (StatedVersion(home) != c.want) != c.guessed {
			t.Errorf("%s with %q: %q", c.file, c.text, got)
		}
	}
}
