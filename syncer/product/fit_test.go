package product

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

func TestAPIManager4DoesNotFitBesideEarlierVersions(t *testing.T) {
	for _, c := range []struct {
		installed, dir, cluster string
		fits                    bool
	}{
		{"WSO2 API Manager v4.7.0", carbon.ServerDir, "3.2.0", false},
		{"WSO2 API Manager v4.7.0", carbon.ServerDir, "4.6.0", true},
		{"WSO2 API Manager v4.7.0", carbon.ServerDir, "", true},
		{"WSO2 API Manager v4.7.0", carbon.TenantsDir, "3.2.0", true},
		{"WSO2 API Manager v4.7.0", carbon.UserStoresDir, "3.2.0", true},
		{"WSO2 API Manager v3.2.0", carbon.ServerDir, "2.6.0", true},
		{"WSO2 Identity Server v7.1.0", carbon.ServerDir, "5.11.0", true},
	} {
		home := t.TempDir()
		if err := os.CopyFS(home, fstest.MapFS{carbon.VersionFile: {Data: []byte(c.installed)}}); err != nil {
			t.Fatal(err)
		}
		if err := Of("wso2", filepath.Join(home, c.dir)).CheckFit(c.cluster); (err == nil) != c.fits {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
