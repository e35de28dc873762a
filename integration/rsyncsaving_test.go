package integration

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"strings"
	"testing"
)

// script runs a shell script in which `copy` is `gatesync rsync -a`, and compares what it prints.
func (b *rsyncBed) script(shell, script, want string) answer {
	b.t.Helper()
	a := b.run(append(strings.Fields(shell), "-c", `copy() { "$0" rsync -a "$@"; }; `+script, gatesync)...)
	if got := strings.Join(strings.Fields(a.stdout), " "); got != want {
		b.t.Errorf("got %q, want %q\n%s", got, want, a.stderr)
	}
	return a
}

func TestRsyncPutsARunBackWithThePrintedCommand(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src, map[string]string{"one/a": "a", "one/key/b": "b", "two/a": "a"})
	b.must(os.Chmod(b.src+"/one/key", 0o750))
	b.expect(0, "", "-a", "one/", "d")
	files(t, b.ours, map[string]string{"d/a": "edited", "d/own": "made here"})
	before := b.listing(b.ours)
	for range 2 { // a restored edit is an edit again
		said := b.expect(0, "saved copies (3)", "-a", "--delete", "two/", "d").stderr
		b.must(sameFiles(b.src+"/two", b.ours+"/d"))
		if a := b.run("sh", "-c", gatesync+regexp.MustCompile(" conflicts restore .*").FindString(said)); b.listing(b.ours) != before {
			t.Fatalf("%+v leaves\n%s", a, b.listing(b.ours))
		}
	}
	b.script("sh", `count() { "$0" conflicts --data-dir "$XDG_STATE_HOME"/gatesync/targets/e-* | grep -c key/b; }
copy one/ e; copy --delete --no-save two/ e 2>&1; count
copy one/ e; copy --delete two/ e 2>&1; count
mkdir none; copy --delete none/ e; echo $?; copy --delete --max-delete=1 none/ e; echo $? $(ls e)`, "0 1 25 0")
}

func TestRsyncSavesWithinTheDisk(t *testing.T) {
	t.Parallel()
	needRoot(t, "util-linux:unshare")
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	write(t, b.src, "s/a", "a")
	a := b.script("unshare -m sh", `mkdir v; mount -t tmpfs -o size=40m none v; export XDG_STATE_HOME=$PWD/v TMPDIR=$PWD/v
saved() { echo $? $(find v -name 'cache*' -printf '%f\n' | sort); }
copy s/ v/d; for n in 1 2 3 4 5; do head -c 1M /dev/urandom >v/d/cache$n; copy --delete s/ v/d; done; saved
head -c 41M /dev/urandom >s/big; copy s/ v/d; saved
truncate -s 39M s/big; copy s/ v/d; saved
rm s/big; cat /dev/zero >v/d/cache; copy -q --delete s/ v/d; saved; du -sm v`, "0 cache3 cache4 cache5 11 cache3 cache4 cache5 0 0 1 v")
	if !strings.Contains(a.stderr, "2 of the deleted files have no saved copy") {
		t.Error(a.stderr)
	}
}

// The files of the old release fill the whole budget. Most are saved, and the earlier hotfix stays.
func TestRsyncKeepsAnEditBesideReplaceableFiles(t *testing.T) {
	t.Parallel()
	needRoot(t, "util-linux:unshare")
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src, map[string]string{"conf/a": "a", "site/index": "index"})
	b.script("unshare -m sh", `mkdir v; mount -t tmpfs -o size=40m none v; export XDG_STATE_HOME=$PWD/v TMPDIR=$PWD/v
copy conf/ v/conf; echo hotfix >v/conf/a; copy conf/ v/conf
mkdir site/v1; head -c 3M /dev/urandom | split -b 4096 - site/v1/old; copy site/ v/www
mv site/v1 site/v2; copy --delete site/ v/www
grep -rhx hotfix v/gatesync; test $(find v/gatesync -name 'old*' | wc -l) -gt 400; echo $?`, "hotfix 0")
}

func TestRsyncInPlaceKeepsTheInodeAndWaitsForAllContent(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(dir string) { write(t, dir, "d/a", "old") })
	b.must(errors.Join(os.Link(b.ours+"/d/a", b.ours+"/seen"), os.Chmod(b.ours+"/seen", 0o444)))
	content := randomText(1, 2<<20)
	write(t, b.src, "a", content)
	b.throughCutLine(1 << 20)
	if b.expect(12, "", "-ab", "--inplace", "a", "d/"); string(b.read(b.ours+"/seen")) != "old" {
		t.Error("a cut run has written into the file")
	}
	b.throughCutLine(1 << 30)
	if b.expect(0, "", "-ab", "--inplace", "a", "d/"); string(b.read(b.ours+"/seen")) != content || string(b.read(b.ours+"/d/a~")) != "old" {
		t.Error("the inode lacks the new content, or the backup the old one")
	}
}

func randomText(seed, size int) string {
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(content) // it never fails
	return string(content)
}

// throughCutLine makes the other host a shell of this machine that gets only so many bytes.
func (b *rsyncBed) throughCutLine(size int) {
	b.throughShell(fmt.Sprintf(`while [ "$1" != there ]; do shift; done; shift; exec sh -c "$*" < <(stdbuf -o0 head -c %d)`, size))
}

func TestRsyncMakesProgressOnALineThatBreaks(t *testing.T) {
	t.Parallel()
	for _, home := range []string{os.TempDir(), "/dev/shm"} {
		b := newRsyncBed(t, false).in(t, "case", func(string) {})
		state, err := os.MkdirTemp(home, "gatesync-")
		b.must(err)
		t.Cleanup(func() { b.must(os.RemoveAll(state)) })
		b.state = state
		b.throughCutLine(1 << 20)
		for round := range 2 { // new files, and then new versions
			files(t, b.src, map[string]string{"0-gone": "x", "large": randomText(5000+round, 3<<20)})
			for i := range 1000 {
				write(t, b.src, fmt.Sprint("d/", i), randomText(1000*round+i, 1500))
			}
			b.expect(12, "", "-a", "--delete", "./", "")
			b.must(os.Remove(b.src + "/0-gone"))
			for runs := 2; b.gatesync("-a", "--delete", "./", "").code != 0; runs++ {
				if runs == 8 {
					t.Fatalf("home in %s, round %d: 4.5 MB have not arrived in %d runs", home, round, runs)
				}
			}
			b.must(sameFiles(b.src, b.ours))
		}
	}
}

func TestRsyncKeepsAnOldVersionUntilTheNewOneHasArrived(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src, map[string]string{"d/app-1.war": "1", "d/notes.txt": "n", "s/app-2.war": "2"})
	b.script("sh", `copy --delete s/ d 3>>s/app-2.war; echo $? $(ls d); copy --delete s/ d; echo $? $(ls d)`, "23 app-1.war 0 app-2.war")
}

func TestRsyncInPlaceNeedsNoWritableDirectory(t *testing.T) {
	t.Parallel()
	needRoot(t, "util-linux:unshare")
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src, map[string]string{"a": "new", "outside": "the old"})
	b.script("unshare -m sh", `mkdir d; mount -t tmpfs none d; touch d/a; mount --bind outside d/a; mount -o remount,ro d
copy --inplace a d/; echo $? $(cat outside)`, "0 new")
}

func TestRsyncLogsLikeRsync(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src, map[string]string{"s/a": "a", "s/d/b": "b"})
	b.script("sh", `rsync -aq --log-file=theirs s/ t; copy -q --log-file=ours s/ o
for log in theirs ours; do tr -s 0-9 0 <$log >$log.0; done; diff theirs.0 ours.0; wc -l <ours
copy --log-file=ours none o; grep -c 'code 23' ours; copy --log-file=no/log s/ o; echo $?; copy --log-file=/dev/full s/ o; echo $?`,
		"6 1 11 11")
}

func TestRsyncShowsWhatSSHPrintsWhileItWaits(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	b.throughShell(`echo confirm >&2; until grep -q confirm said; do sleep 0.1; done; exec sh -c "${!#}"`)
	b.script("sh", `touch a; copy --rsync-path="$0" a there:b 2>said; echo $? $(cat said)`, "0 confirm")
}

func TestRsyncKeepsOldContentApartFromNewContent(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src, map[string]string{"s/a.bak": "new ", "d/a": "old ", "e/a.bak": "linked "})
	b.script("sh", `back() { "$0" conflicts restore --all --data-dir "$XDG_STATE_HOME"/gatesync/targets/$1-* >&2; }
copy -b --suffix=.bak --delete s/ d; back d; cat d/a.bak d/a
ln e/a.bak e/b; copy --delete --ignore-existing s/ e; copy --inplace --no-save s/ e; back e; cat e/a.bak e/b
mkdir -p kept/b; echo first >kept/b/c; copy --delete --backup-dir=../kept s/ e; cat kept/b kept/b.*/c`, "new old new linked linked first")
}

func TestForcedCommandGuardsItsSubdirectories(t *testing.T) {
	t.Parallel()
	needRoot(t, "util-linux:unshare")
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	b.throughShell("exec " + gatesync + " receive --stdio --data-dir $PWD/data --tree tree=$PWD/m,ignore=*.key")
	write(t, b.src, "s/a", "a")
	b.script("unshare -m sh", `mkdir m; mount -t tmpfs none m; copy s/ there:d; echo key >m/d/a.key; echo own >m/d/own
copy --delete s/ there:d 2>&1 | grep -c 'on there with: gatesync'
ls m/d; "$0" conflicts restore --all --data-dir $PWD/data >&2; cat m/d/own
copy -bI --suffix=.key s/ there:d; echo $? $(cat m/d/a.key); copy -bI s/ there:d; echo $?
umount m; copy s/ there:e; echo $?; copy --fresh-root s/ there:e; echo $?`, "2 a a.key own 23 key 0 11 0")
}
