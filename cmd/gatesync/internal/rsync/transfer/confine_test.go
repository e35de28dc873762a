package transfer

import (
	"context"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/realpath"
)

func keyFor(dirs ...string) *Key {
	var k Key
	for _, dir := range dirs {
		k.Trees = append(k.Trees, config.Tree{Name: dir, Path: realpath.Of(dir)})
	}
	return &k
}

func TestALinkThatChangesLeadsNoKeyOut(t *testing.T) {
	t.Chdir(t.TempDir())
	runScript(t, `mkdir -p in/{d,s/l,b} out; echo own | tee in/{d,s/l,b}/f; echo private | tee out/{f,g}; ln -s d in/l; ln -s ../out in/next`)
	ctx, stop := context.WithCancel(t.Context())
	var switching sync.WaitGroup
	defer switching.Wait()
	defer stop()
	for round := range 40 {
		if round == 1 {
			switching.Go(func() {
				for ctx.Err() == nil {
					_ = unix.Renameat2(unix.AT_FDCWD, "in/l", unix.AT_FDCWD, "in/next", unix.RENAME_EXCHANGE) // a round may be replacing them
				}
			})
		}
		for _, o := range []Options{
			{Sources: []string{"in/s/l/"}, Destination: "in/l/"},
			{Sources: []string{"in/s/l/"}, Destination: "in/l/new/dir/", MakePath: true},
			{Sources: []string{"in/s/l/"}, Destination: "in/b/", Backup: true, BackupDir: realpath.Of("in") + "/l/old"},
			{Sources: []string{"in/l/"}, Destination: "in/got/"},
			{Sources: []string{"in/l"}, Destination: "in/got/", CopyLinks: true},
			{Sources: []string{"in/s/"}, Destination: "in/", KeepDirLinks: true, IgnoreExisting: true},
		} {
			o.IgnoreTimes, o.NoSave = true, true
			if counts, err := copyAndCount(t, o, keyFor("in")); round == 0 && (err != nil || counts[Failed] > 0) {
				t.Fatalf("%+v fails although the link stays inside: %v", o, err)
			}
		}
		if got := runScript(t, `ls -A out; grep -rl private . | sort`); got != "f g ./out/f ./out/g" {
			t.Fatal(got)
		}
	}
}
