package offline

import (
	"os"
	"testing"

	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestAJoinNarrowsADirectoryThatExists(t *testing.T) {
	for _, c := range []struct {
		original    string
		found, want os.FileMode
	}{{"0700", 0o755, 0o700}, {"0750", 0o755, 0o750}, {"0750", 0o700, 0o700}, {"", 0o755, 0o755}} {
		dir := t.TempDir()
		if err := os.Chmod(dir, c.found); err != nil {
			t.Fatal(err)
		}

		cfg := config.Config{Trees: []config.Tree{{Name: "t", Path: dir}}}
		if err := makeJoinerRoots(cfg, nil, &pb.JoinResponse{RootAccess: map[string]string{"t": c.original}}); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(dir); err != nil || info.Mode().Perm() != c.want {
			t.Errorf("%+v: %v, %v", c, info.Mode(), err)
		}
	}
}
