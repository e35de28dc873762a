package cli

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/store/saved"
)

func TestRestoreOfFilesThatTheReleaseHasSaved(t *testing.T) {
	for _, c := range []struct {
		name                              string
		batch, inside, shared, wantsOlder bool
	}{
		{name: "a batch names the destination", batch: true, wantsOlder: true},
		{name: "run in the destination", inside: true, wantsOlder: true},
		{name: "run elsewhere"},
		{name: "two destinations", batch: true, inside: true, shared: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			check := func(errs ...error) {
				t.Helper()
				if err := errors.Join(errs...); err != nil {
					t.Fatal(err)
				}
			}
			src, dst, state := t.TempDir(), t.TempDir(), t.TempDir()
			t.Setenv("XDG_CACHE_HOME", state)
			check(os.Mkdir(src+"/d", 0o700), os.WriteFile(src+"/a", nil, 0o600))
			if c.batch {
				check(os.WriteFile(dst+"/newer", nil, 0o600))
			}
			copied := runWith(t, []string{"XDG_STATE_HOME=" + state}, "rsync", "-a", "--delete", src+"/", dst)
			stores, err := filepath.Glob(state + "/gatesync/targets/*")
			if err != nil || len(stores) != 1 {
				t.Fatal(copied, err)
			}
			data := stores[0]
			older := map[string]saved.File{"f": {Path: []byte("d/older"), Mode: 0o640}, "l": {Path: []byte("l"), Link: []byte("a")}}
			for id, f := range older {
				description, err := json.Marshal(f)
				check(err, os.MkdirAll(data+"/saved", 0o700), os.WriteFile(data+"/saved/"+id, []byte("edit"), 0o600),
					os.WriteFile(data+"/saved/"+id+".json", description, 0o600))
			}
			if c.shared {
				check(os.WriteFile(data+"/copy-0123456789ab", nil, 0o600))
			}
			if c.inside {
				t.Chdir(dst)
			}

			r := run(t, "conflicts", "restore", "--all", "--data-dir", data)
			if _, err := os.Stat(dst + "/newer"); c.batch && err != nil {
				t.Error(r, err)
			}
			left, err := os.ReadDir(data + "/saved")
			if check(err); !c.wantsOlder {
				if r.code != 1 || len(left) != 4 || !strings.Contains(r.stderr, "d/older is not put back") {
					t.Error(r, left)
				}
				return
			}
			content, readErr := os.ReadFile(dst + "/d/older")
			link, linkErr := os.Readlink(dst + "/l")
			file, fileErr := os.Stat(dst + "/d/older")
			dir, dirErr := os.Stat(dst + "/d")
			check(readErr, linkErr, fileErr, dirErr)
			if r.code != 0 || len(left) > 0 || string(content) != "edit" || link != "a" ||
				file.Mode() != 0o640 || dir.Mode().Perm() != 0o700 {
				t.Error(r, left, content, link, file.Mode(), dir.Mode())
			}
		})
	}
}
