package integration

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// keyBed has a real sshd whose key is confined to the directory "tree". The directory "other" lies beside it.
type keyBed struct {
	*rsyncBed
	tree, other string
}

// newKeyBed puts before and after around the forced command. In both, DIR is the directory above the tree.
func newKeyBed(t *testing.T, before, after string) keyBed {
	t.Helper()
	t.Parallel()
	b := newRsyncBed(t, true).in(t, "case", func(dir string) {
		files(t, dir, map[string]string{"tree/main": "main", "tree/d/local": "local", "other/private": "private"})
	})
	keys := filepath.Dir(strings.Fields(b.ssh)[2]) + "/user.pub"
	const receive = " receive --stdio --free-reserve 1MB --data-dir DIR/data --tree tree=DIR/tree"
	command := strings.ReplaceAll(before+b.binary+receive+after, "DIR", b.ours)
	b.must(os.WriteFile(keys, append([]byte(`restrict,command="`+command+`" `), b.read(keys)...), 0o600))
	write(t, b.src, "s/a", "a")
	return keyBed{b, b.ours + "/tree", b.ours + "/other"}
}

// try runs a program with the words of line, in which "gw:" is the host.
func (b keyBed) try(program string, code int, says, line string) {
	b.t.Helper()
	words := strings.Fields(strings.ReplaceAll(line, "gw:", b.host))
	if a := b.run(slices.Concat([]string{program}, words, []string{"-e", b.ssh})...); a.code != code || !strings.Contains(a.stderr, says) {
		b.t.Fatalf("%s: %+v; want exit code %d and %q", line, a, code, says)
	}
}

// has compares the regular files below a directory.
func (b keyBed) has(dir, want string) {
	b.t.Helper()
	got := strings.Fields(b.run("find", dir, "-type", "f", "!", "-path", "*/.gatesync*", "-printf", "%P ").stdout)
	if slices.Sort(got); strings.Join(got, " ") != want {
		b.t.Fatalf("%s has %q; want %s", dir, got, want)
	}
}

func TestForcedCommandReadsThePath(t *testing.T) {
	b := newKeyBed(t, "env -u SSH_ORIGINAL_COMMAND ", " --tree second=DIR/second") // as behind sudo
	for _, line := range []string{
		"rsync -au --delete s/ gw:" + b.tree + "/d/", "rsync -a --mkpath s/a gw:e/f", "rsync -aR s/a gw:", "rsync -a s/ gw:e*/",
		"rsync -a --bring-program s/ gw:" + b.ours + "/second", "rsync -a s/ gw:" + filepath.Base(b.ours) + "/tree/h",
		"push --from s gw:~/" + filepath.Base(b.ours) + "/tree/p", "push --from s gw:" + b.tree + "/q",
	} {
		b.try(gatesync, 0, "", line)
	}
	b.has(b.tree, "d/a e/a e/f h/a main p/a q/a s/a")
	b.has(b.ours+"/second", "a")
	b.try(gatesync, 3, "--allow-read", "rsync -a gw:main got")
	b.must(os.Mkdir(b.tree+"/"+filepath.Base(b.ours), 0o755))
	b.try(gatesync, 3, "full path", "rsync -a s/ gw:"+filepath.Base(b.ours)+"/tree")
}

//test:large upgrades
func TestForcedCommandReadsThePathOfTheLastRelease(t *testing.T) {
	b := newKeyBed(t, "", "")
	released := releasedProgram(t)
	b.try(released, 0, "", "rsync -a --delete s/ gw:"+b.tree+"/r")
	b.try(released, 0, "", "push --from s gw:p")
	b.try(released, 0, "", "push --bring-program --from s gw:q")
	b.try(released, 1, "outside", "push --from s gw:"+b.other)
	b.try(released, 0, "", "rsync -a s/ gw:"+b.tree)
	b.has(b.tree, "a d/local main p/a q/a r/a")
}

func TestForcedCommandStaysInItsTree(t *testing.T) {
	b := newKeyBed(t, "", " --allow-read")
	for name, to := range map[string]string{"out": b.other, "in": "d", "rules": "../other/private"} {
		b.must(os.Symlink(to, b.src+"/s/"+name))
	}
	b.try(gatesync, 0, "", "rsync -a s/ gw:")
	for _, path := range []string{b.other, b.tree + "2", "../other", "~/other", "out/", "out/new/x", "none/../out", "../new/../tree"} {
		b.try(gatesync, 3, "outside", "rsync -a --mkpath s/ gw:"+path)
		b.try(gatesync, 1, "outside", "push --mkpath --from s gw:"+path)
	}
	b.try(gatesync, 3, "matches nothing", "rsync -a s/ gw:../*r")
	files(t, b.src, map[string]string{"list": "out/private", "k/out/k": "k", "k/in/k": "k"})
	b.try(gatesync, 23, "outside", "rsync -an --delete -f:_rules k/ gw:")
	for _, source := range []string{"gw:out/", "gw:out/*", "gw:" + b.other, "-R gw:out/private", "--files-from=list gw:", "-L gw:"} {
		b.try(gatesync, 23, "outside", "rsync -a "+source+" got/")
	}
	b.has("got", "a d/local in/local main")
	b.try(gatesync, 0, "", "rsync -aR gw:d/l* gw:o* relative/")
	b.has("relative", "d/local")
	b.try(gatesync, 3, "outside", "rsync -aIb --backup-dir=out s/a gw:")
	b.try(gatesync, 0, "", "rsync -aIb --inplace --backup-dir=old s/a gw:")
	b.try(gatesync, 0, "", "rsync -aK k/ gw:")
	b.has(b.tree, "a d/k d/local main old/a out/k")
	b.must(os.Symlink(b.other, b.src+"/k/late")) // it arrives before the deletions
	b.try(gatesync, 23, "outside", "rsync -ab --ignore-existing --exclude=in --delete --backup-dir=late k/ gw:")
	b.has(b.other, "private")
}

func TestForcedCommandKeepsTheRulesOfItsTree(t *testing.T) {
	b := newKeyBed(t, "", ",ignore=/d/l* --after 'echo >>DIR/ran; test -e DIR/ok'")
	write(t, b.src, "s/later", "x")
	b.try(gatesync, 0, "", "rsync -an s/ gw:d")
	b.try(gatesync, 11, "--after failed", "rsync -a --delete-excluded s/ gw:d")
	write(t, b.ours, "ok", "x")
	for range 2 {
		b.try(gatesync, 0, "", "rsync -a --delete s/ gw:d")
	}
	b.try(gatesync, 3, "ignores", "rsync -a s/a gw:d/local")
	b.try(gatesync, 0, "", "push --delete=yes --from s gw:d")
	b.try(gatesync, 23, "setuid", "rsync -a --chmod=u+s s/ gw:e")
	b.has(b.tree, "d/a d/local main")
	if runs := len(b.read(b.ours + "/ran")); runs != 2 {
		t.Errorf("--after ran %d times", runs)
	}
	b.try(gatesync, 0, "", "rsync -a --delete --max-delete=9 s/ gw:")
	b.has(b.tree, "a d/local later")
}

func TestForcedCommandTakesAPushToASubdirectory(t *testing.T) {
	for preset, want := range map[string]string{
		"wso2":   "a x.war x/f",
		"tomcat": "a database/f x.war x/f",
	} {
		t.Run(preset, func(t *testing.T) {
			b := newKeyBed(t, "", ",preset="+preset)
			files(t, b.src, map[string]string{"s/database/f": "f", "s/x.war": "x", "s/x/f": "f", "s/a~": "a", "t/main": "main"})
			for range 2 {
				b.try(gatesync, 0, "", "push --from s gw:repository")
				b.has(b.tree+"/repository", want)
				if left := b.run("find", b.tree, "-name", ".gatesync*").stdout; left != "" {
					t.Fatal("the push has left", left)
				}
			}
			b.try(gatesync, 0, "", "push --delete=yes --from t gw:"+b.tree)
			b.has(b.tree, "main")
			b.try(gatesync, 0, "", "push --from s gw:repository")
			b.has(b.tree+"/repository", want)
		})
	}
}

func TestForcedCommandNoticesAMissingMount(t *testing.T) {
	b := newKeyBed(t, `unshare -Urm sh -c 'test -e DIR/lost || mount -t tmpfs none DIR/tree; exec $*' - `, "")
	b.try(gatesync, 0, "", "push --from s gw:"+b.tree)
	write(t, b.ours, "lost", "x")
	b.try(gatesync, 1, "not mounted", "push --from s gw:new")
	b.try(gatesync, 11, "not mounted", "rsync -a s/ gw:new")
	b.has(b.tree, "d/local main")
	b.try(gatesync, 0, "", "push --fresh-root --from s gw:new")
	b.has(b.tree, "d/local main new/a")
}

func TestForcedCommandSparesWhatAGatewayRenders(t *testing.T) {
	b := newKeyBed(t, "", ",preset=wso2")
	files(t, b.src, map[string]string{"s/jmsEventPublisher2.xml": "x", "s/webapps/f": "f"})
	for _, line := range []string{"rsync -a s/ gw:1", "push --from s gw:2/", "push --from s --ignore webapps gw:p", "push --from s gw:q"} {
		b.try(gatesync, 0, "", line)
	}
	b.has(b.tree, "1/a 2/a d/local main p/a q/a q/webapps/f")
	b.must(os.RemoveAll(b.tree + "/p"))
	b.try(gatesync, 0, "", "rsync -a s/a gw:p/edit --mkpath")
	b.try(gatesync, 0, "", "push --delete=yes --from s gw:p")
	if a := b.run(gatesync, "conflicts", "--data-dir", b.ours+"/data"); !strings.Contains(a.stdout, " edit ") {
		t.Errorf("%+v", a)
	}
}

func TestForcedCommandRestoresOnlyIntoItsTree(t *testing.T) {
	b := newKeyBed(t, "", "")
	restore := func() int { return b.run(gatesync, "conflicts", "restore", "--all", "--data-dir", b.ours+"/data").code }
	b.try(gatesync, 0, "", "rsync -a --delete s/ gw:d")
	b.must(errors.Join(os.RemoveAll(b.tree+"/d"), os.Symlink(b.other, b.tree+"/d")))
	if restore() == 0 {
		t.Error("the restore has followed a link out of the tree")
	}
	b.must(os.Remove(b.tree + "/d"))
	if restore() != 0 {
		t.Error("the restore has failed")
	}
	b.has(b.other, "private")
	b.has(b.tree, "d/local main")
}

func TestForcedCommandTakesATreeOfACluster(t *testing.T) {
	b := newKeyBed(t, "", " --tree named=DIR/named")
	c := newCluster(t, 1)
	n := c.nodes[0]
	write(t, n.tree, "f", "f")
	n.must("wait")
	b.try(gatesync, 0, "", "push --tree server gw:p --data-dir "+n.data)
	b.try(gatesync, 1, "named", "push --tree server gw:"+b.ours+"/named --data-dir "+n.data)
	b.has(b.tree, "d/local main p/f")
}
