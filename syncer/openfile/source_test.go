package openfile

import (
	"os"
	"testing"
	"testing/fstest"
	"time"
)

func TestASourceIsJudgedByItsRealPathAndItsName(t *testing.T) {
	for _, c := range []struct {
		path, name string
		want       bool
	}{
		{"userstores/a.xml", "./a.xml", true},
		{"other/a.xml", "userstores/a.xml", true},
		{"other/a.xml", "./a.xml", false},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, fstest.MapFS{c.path: {Data: []byte("<a/>")}}); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(dir + "/" + c.path)
		if err != nil {
			t.Fatal(err)
		}

		if got := IsCompleteSource(c.name, int(f.Fd()), f, 4, time.Now().Add(-time.Hour)); got != c.want {
			t.Errorf("%s, named %s: %t", c.path, c.name, got)
		}
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
