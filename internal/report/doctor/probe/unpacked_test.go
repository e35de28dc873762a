package probe

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

func TestAnUnpackedWARThatIsReplicatedIsNamed(t *testing.T) {
	const unpacked = "app.war app/META-INF/war-tracker"
	for _, c := range []struct{ preset, ignore, files, want string }{
		{"plain", "", unpacked, "app"},
		{"tomcat", "", unpacked, ""},
		{"plain", "/app/", unpacked, ""},
		{"plain", "", "app.war app/index.html", ""},
	} {
		root := t.TempDir()
		for name := range strings.FieldsSeq(c.files) {
			path := filepath.Join(root, name)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o644)); err != nil {
				t.Fatal(err)
			}
		}
		rules, err := manifest.NewIgnore(c.preset, strings.Fields(c.ignore))
		if err != nil {
			t.Fatal(err)
		}
		v := Machine{}.Visit(Asked{Path: root, Preset: c.preset, Ignore: rules, Judge: judge(nil)})
		v.Close()
		if v.Tree.Unpacked != c.want {
			t.Errorf("%+v: got %q", c, v.Tree.Unpacked)
		}
	}
}
