package integration

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aymanbagabas/go-udiff"
	"golang.org/x/sys/unix"
)

// rsyncBed runs one command line with rsync and with `gatesync rsync`, each into a directory of its own.
type rsyncBed struct {
	t            *testing.T
	src          string // the working directory of both
	theirs, ours string
	state        string
	host         string // "" or "user@host:"
	pull         bool   // the sources are on the host, and not the destination
	ssh, binary  string
}

func newRsyncBed(t *testing.T, overSSH bool) *rsyncBed {
	t.Helper()
	if _, err := exec.LookPath("rsync"); err != nil {
		t.Skip("needs rsync: apt-get install rsync")
	}
	p := newPushBed(t)
	b := &rsyncBed{t: t, src: p.src, state: p.data}
	if overSSH {
		p.sshd()
		b.host, b.ssh, b.binary = strings.TrimSuffix(strings.TrimPrefix(p.to, "ssh://"), p.dst)+":", p.ssh, p.binary
	}
	b.theirs, b.ours = p.dst+"-rsync", p.dst+"-gatesync"
	return b
}

// in returns a bed with empty directories for one case. prepare fills each destination.
func (b rsyncBed) in(t *testing.T, name string, prepare func(dir string)) *rsyncBed {
	t.Helper()
	b.t, b.src, b.theirs, b.ours = t, filepath.Join(b.src, name), b.theirs+name, b.ours+name
	for _, dir := range []string{b.src, b.theirs, b.ours} {
		b.must(os.Mkdir(dir, 0o755))
	}
	for _, dir := range []string{b.theirs, b.ours} {
		prepare(dir)
		if b.host != "" && os.Getuid() == 0 {
			b.must(exec.Command("chown", "-hR", "65534:65534", dir).Run())
		}
	}
	return &b
}

func (b *rsyncBed) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *rsyncBed) run(line ...string) answer {
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir = b.src
	cmd.Env = append(os.Environ(), "XDG_STATE_HOME="+b.state, "XDG_CACHE_HOME="+b.state, "GATESYNC_FREE_RESERVE=1MB", "RSYNC_RSH="+b.ssh)
	cmd.Env = append(cmd.Env, "LC_ALL=C.UTF-8") // in another locale, rsync escapes names
	return runCommand(cmd)
}

// gatesync runs `gatesync rsync`. The last argument is a path in its destination directory.
func (b *rsyncBed) gatesync(args ...string) answer {
	return b.run(slices.Concat([]string{gatesync, "rsync", "--rsync-path=" + b.binary}, b.into(b.ours, args))...)
}

func (b *rsyncBed) into(dir string, args []string) []string {
	last := len(args) - 1
	if b.pull {
		args = slices.Clone(args)
		for i, arg := range args[:last] {
			if arg[0] != '-' {
				args[i] = b.host + b.src + "/./" + arg
			}
		}
		return append(args[:last], dir+"/"+args[last])
	}
	return append(args[:last:last], b.host+dir+"/"+args[last])
}

// both runs both programs, and compares their exit codes and the files. It returns what they have printed.
func (b *rsyncBed) both(args ...string) (theirs, ours string) {
	b.t.Helper()
	return b.compare(b.gatesync(args...), args)
}

// compare runs rsync after gatesync has run. If the other host is only a shell, rsync copies locally.
func (b *rsyncBed) compare(got answer, args []string) (theirs, ours string) {
	b.t.Helper()
	direct := *b
	if b.host == "there:" {
		direct.host, got.stdout = "", strings.ReplaceAll("\n"+got.stdout, "\n<f", "\n>f")
	}
	want := b.run(append([]string{"rsync"}, direct.into(b.theirs, args)...)...)
	if got.code != want.code {
		b.t.Fatalf("%q: exit code %d, and %d with rsync\n%s\nrsync:\n%s", args, got.code, want.code, got.stderr, want.stderr)
	}
	if got, want := b.listing(b.ours), b.listing(b.theirs); got != want {
		b.t.Fatalf("%q leaves other files:\n%s", args, udiff.Unified("rsync", "gatesync", want, got))
	}
	return strings.ReplaceAll(want.stdout, b.theirs, ""), strings.ReplaceAll(got.stdout, b.ours, "")
}

// listing describes all entries below dir, with their modes, owners, content, and the times that a test has set.
func (b *rsyncBed) listing(dir string) string {
	b.t.Helper()
	var out strings.Builder
	b.must(filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		content, _ := os.Readlink(path)
		if info.Mode().IsRegular() {
			content = string(b.read(path))
		}
		if at := info.ModTime(); at.Year() < 2020 {
			content += fmt.Sprint(" at ", at.Unix())
		}
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			fmt.Fprintf(&out, "%v %d:%d %q %q\n", info.Mode(), st.Uid, st.Gid, strings.TrimPrefix(path, dir), content)
		}
		return nil
	}))
	return out.String()
}

func (b *rsyncBed) read(path string) []byte {
	b.t.Helper()
	content, err := os.ReadFile(path)
	b.must(err)
	return content
}

func oneOf[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// generate adds random entries to a directory, and changes or removes some that it has. New files get
// the time at, so that rsync's comparison of times finds them.
func (b *rsyncBed) generate(random *rand.Rand, dir string, depth int, at time.Time) {
	b.t.Helper()
	b.must(os.MkdirAll(dir, 0o755))
	b.must(os.Chmod(dir, oneOf[fs.FileMode](random, 0o755, 0o755, 0o750, 0o775|fs.ModeSetgid, 0o777|fs.ModeSticky)))
	defer func() { b.must(os.Chtimes(dir, at, at)) }()
	files(b.t, dir, map[string]string{"main.cfg": "always there"}) // the guard holds a push that keeps no file
	b.must(os.Chtimes(dir+"/main.cfg", time.Time{}, time.Unix(1e9, 0)))
	for _, name := range []string{"a.xml", "b.bak", "é, [1].xml", "link", ".rsync-filter"} {
		path := filepath.Join(dir, name)
		if random.IntN(3) == 0 {
			continue
		}
		b.must(os.RemoveAll(path))
		switch {
		case random.IntN(4) == 0:
		case name == "link":
			b.must(os.Symlink(oneOf(random, "main.cfg", "../../list", "/etc/shells"), path))
			b.must(unix.Lutimes(path, slices.Repeat([]unix.Timeval{unix.NsecToTimeval(at.UnixNano())}, 2)))
		default:
			b.must(os.WriteFile(path, []byte(oneOf(random, "", "- /a.xml", "+ b.bak*", "P link\n- tmp/")), 0o600))
			if id := random.IntN(3); os.Getuid() == 0 {
				b.must(os.Chown(path, id, id))
			}
			b.must(os.Chmod(path, oneOf[fs.FileMode](random, 0o644, 0o600, 0o755|fs.ModeSticky, 0o666)))
			b.must(os.Chtimes(path, at, at))
		}
	}
	for _, name := range []string{"api", "tmp"} {
		if depth > 0 && random.IntN(3) > 0 {
			b.generate(random, filepath.Join(dir, name), depth-1, at)
		} else if depth == 1 && name == "tmp" {
			b.must(os.RemoveAll(filepath.Join(dir, name)))
		}
	}
}

func generatedRsyncLine(random *rand.Rand) []string {
	line := []string{"-i", oneOf(random, "-a", "-a", "-azc", "-rc", "-rlt", "-rptgo", "-dlpt", "-aHAX")}
	for _, choices := range [][]string{
		{"", "", "--no-perms", "--no-o", "--no-group", "--no-l", "-O", "-J", "--numeric-ids"},
		{"", "", "-u", "-m", "-x", "-R", "-C", "-s", "--existing", "--ignore-existing", "--size-only", "-W", "--partial"},
		{"", "--delete", "--del", "--delete-before", "--delete-delay", "--delete-after", "--delete-excluded"},
		{"", "", "-F", "-FF", "--filter=P *.xml", "--filter=hide link", "--filter=:n- .rsync-filter", "--include-from=list", "-f-p *.bak"},
		{"", "", "--include=*/", "--include=api/*.bak", "--include=/one/tmp/***"},
		{"", "--exclude=*.bak", "--exclude=tmp/", "--exclude=/api", "--exclude=/one/api/**.xml", "--exclude-from=list"},
		{"", "", "--chmod=D750,F640", "--chmod=ug+w,o=,Fa-x", "--chmod=go=rX", "--chmod=Dg+s"},
		{"", "", "", "", "--bwlimit=5m", "--timeout=60", "-n"},
	} {
		if option := oneOf(random, choices...); option != "" {
			line = append(line, option)
		}
	}
	if i := slices.Index(line, "--delete-delay"); i >= 0 && regexp.MustCompile(" -F|=:").MatchString(strings.Join(line, " ")) {
		line[i] = "--delete-during" // rsync would delete files that per-directory rules protect
	}
	sources := oneOf(random, "one/", "one/", "one/.", "one", "one", "one two", "two/main.cfg one", "one/ two", "one/main.cfg")
	return append(append(line, strings.Fields(sources)...), oneOf(random, "old", "old", "old/", "new", "new/"))
}

// generatedWayOfWriting never has --inplace with a backup directory above the destination, at which rsync 3.5.0 fails.
func generatedWayOfWriting(random *rand.Rand) []string {
	return strings.Fields(oneOf(random, "", "", "--safe-links ", "-f-C ", "--log-file=log ") +
		oneOf(random, "", "", "--inplace", "-b", "-b --suffix=.was", "--backup-dir=../kept", "--backup-dir=../kept/1 --suffix=.was"))
}

// itemized returns the paths that -i lists, in order.
func itemized(out string) []string {
	lines := regexp.MustCompile(`(?m)^(\*deleting|[<>c.][fdL].{9}|skipping|created) .*$`).FindAllString(out, -1)
	slices.Sort(lines)
	return lines
}

// compareWithRsync runs generated cases. way is "local", "sshd", "forced" or "cut". With the last two, rsync copies locally.
func compareWithRsync(t *testing.T, way string, firstSeed, cases uint64) {
	overSSH, cuts := way == "sshd", 0
	bed := newRsyncBed(t, overSSH)
	if os.Getenv("GATESYNC_LONG") != "" {
		cases *= 10
	}
	for seed := firstSeed; seed < firstSeed+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			past := time.Unix(1.5e9, 0)
			b := bed.in(t, fmt.Sprint(seed), func(dir string) {
				random := rand.New(rand.NewPCG(seed, 1))
				bed.generate(random, dir+"/old", 1, past)
				bed.generate(random, dir+"/old/one", 1, past.Add(90*time.Second))
				bed.must(os.Chtimes(dir+"/old", past, past))
			})
			random := rand.New(rand.NewPCG(seed, 2))
			line := append(generatedWayOfWriting(rand.New(rand.NewPCG(seed, 3))), generatedRsyncLine(random)...)
			if last := len(line) - 1; line[last-1] == "one/main.cfg" && strings.Contains(strings.Join(line, " "), "../kept") {
				line[last] += "/" // otherwise the backups could lie outside of the case
			}
			if way == "cut" && slices.Contains(line, "two") { // rsync forgets these rules after its first source, and deletes what they protect
				b.must(errors.Join(os.RemoveAll(b.theirs+"/old/.rsync-filter"), os.RemoveAll(b.ours+"/old/.rsync-filter")))
			}
			write(t, b.src, "list", "# rules\n+ a.xml\n*.xml\n")
			for round := range 2 {
				for _, name := range []string{"one", "two"} {
					b.generate(random, filepath.Join(b.src, name), 2, past.Add(time.Duration(round+1)*time.Minute))
				}
				if b.pull = overSSH && seed%2 == 1; b.pull && os.Getuid() == 0 {
					b.must(exec.Command("chown", "-hR", "65534", b.src).Run())
				}
				switch way {
				case "forced":
					b.throughShell("exec " + gatesync + " receive --stdio --tree tree=" + b.ours)
				case "cut":
					cuts += b.compareAfterACut(line, round)
					continue
				}
				theirs, ours := b.both(line...)
				for _, kept := range regexp.MustCompile("non-empty directory: (.*)").FindAllStringSubmatch(ours, -1) {
					if slices.Contains(line, "-n") { // rsync's dry run lists directories that its real run cannot delete
						theirs = strings.Replace(theirs, "*deleting   "+kept[1]+"/\n", "", 1)
					}
				}
				if !slices.Equal(itemized(ours), itemized(theirs)) {
					t.Fatalf("%q prints other lines:\n%s", line,
						udiff.Unified("rsync", "gatesync", strings.Join(itemized(theirs), "\n"), strings.Join(itemized(ours), "\n")))
				}
			}
		})
	}
	if way == "cut" && cuts == 0 {
		t.Error("no run was cut")
	}
}

// compareAfterACut breaks the line within a large file, runs the command again, and returns the number of cuts.
func (b *rsyncBed) compareAfterACut(line []string, round int) int {
	write(b.t, b.src, "one/large", randomText(round, 600_000+round))
	b.throughCutLine(450_000)
	a := b.gatesync(line...)
	if a.code != 12 { // the options leave the file out
		b.compare(a, line)
		return 0
	}
	b.both(line...)
	return 1
}

// Generated trees and command lines give the same files, exit codes and lists of changes as with rsync.
//
//test:medium
func TestRsyncDifferential(t *testing.T) {
	t.Parallel()
	t.Run("local", func(t *testing.T) { t.Parallel(); compareWithRsync(t, "local", 0, 60) })
	t.Run("sshd", func(t *testing.T) { t.Parallel(); compareWithRsync(t, "sshd", 1000, 8) })
	t.Run("forced", func(t *testing.T) { t.Parallel(); compareWithRsync(t, "forced", 2000, 12) })
	t.Run("cut", func(t *testing.T) { t.Parallel(); compareWithRsync(t, "cut", 3000, 12) })
}

//test:medium
func TestRsyncEdgeCases(t *testing.T) {
	t.Parallel()
	bed := newRsyncBed(t, false)
	lines := []string{
		"-a s/a file", "-a s/a dir", "-a s/a no/file", "-a s/ no/dir", "-a s no/dir", "-an s/ no/dir", "-a s/ file", "-a s file",
		"-a s/a s/d/b file", "-a s/a file/", "-a none dir", "-a none s/a new", "-a s/a/ new", "-a s/l new", "s/l dir",
		"s new", "s/ s/a dir",
		"--delete s/a dir", "-a --chmod=zz s/ dir", "-a --exclude-from=none s/ dir", "-a --exclude=a s/a new", "-a --mkpath s/ x/y/z",
		"-a --mkpath s/a x/y/z", "-a s/d mixed", "-a s/ mixed", "-a --delete s/ mixed", "-a s/ s/d/ new", "-a s/a s/l s/d/b new",
		"-aq s/ new", "-a --delete --exclude=*.log s/ dir",
		"-aL s/ new", "-aL --delete odd/ dir", "-a odd/ new", "-rl odd/ new", "-am odd/ new", "-a odd/empty new", "-d odd/empty new",
		"-a --force s/ mixed", "-a --delete --max-delete=1 s/ dir", "-a --delete --max-delete=0 s/ dir", "-a --delete --max-delete=2 s/ dir",
		"-a --delete --ignore-errors none s/ dir", "-a --files-from=list s new", "-ar --files-from=list s/ new", "-aR ./s/d/b s/./a new",
		"-a --no-R --files-from=list s new", "-a0 --files-from=zero s new", "-a --files-from=list odd new", "-a --files-from=/dev/null s new/",
		"-a --exclude=a s/a new/", "-a none new/", "-a --ignore-existing s/ mixed", "-a --existing s/ mixed", "-au s/ mixed",
		"-a s/ linked", "-aK s/ linked", "-a s/ linked/d/../new", "-a --existing s/ new", "-aR s/d/../a new", "-a s/d/.. new",
		"-ab s/a file", "-abI --delete s/ dir", "-ab --suffix= s/ dir", "-ab --suffix=/x s/ dir", "-aI --backup-dir=kept --delete s/ mixed",
		"-abI --inplace s/ dir", "-a --inplace --delete s/ mixed", "-a --safe-links odd/ new", "-a --safe-links odd new",
	}
	if os.Getuid() == 0 {
		lines = append(lines, "-ac --chown=12:34 s/ dir", "-r --chown=:34 s new", "-ac --chown=12:34 --chmod=ug+s s/ dir")
	}
	for i, line := range lines {
		t.Run(line, func(t *testing.T) {
			b := bed.in(t, fmt.Sprint(i), func(dir string) {
				files(t, dir, map[string]string{"file": "old", "dir/a": "A", "dir/gone/x.log": "log"})
				files(t, dir, map[string]string{"mixed/d": "file", "mixed/a/x": "x", "mixed/k": "k", "linked/x/y/k": "k"})
				bed.must(os.Symlink("x/y", dir+"/linked/d"))
			})
			files(t, b.src, map[string]string{"s/a": "A", "s/k": "k", "s/d/b": "B"})
			b.must(os.Symlink("a", b.src+"/s/l"))
			files(t, b.src, map[string]string{"odd/a": "A", "list": "a\n# none\n/d\n", "zero": "d/b\x00l\x00"})
			b.must(errors.Join(os.Symlink("none", b.src+"/odd/l"), os.Symlink("../s/d", b.src+"/odd/out"),
				os.Mkdir(b.src+"/odd/empty", 0o555), unix.Mkfifo(b.src+"/odd/fifo", 0o640)))
			b.both(strings.Fields(line)...)
		})
	}
}

func TestRsyncOutput(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src, map[string]string{"z": noise(2000), "a/b/c": "c", "a/z": "z", "a.b/new\nline": "n"})
	b.must(os.Symlink("z", b.src+"/l"))
	// These lines describe rsync's protocol, or count its bytes.
	wire := regexp.MustCompile(`(?m)^(sent |Total bytes|Literal|Matched|File list).*\n|speedup.*|\r[^(\n]*`)
	same := func(args ...string) {
		t.Helper()
		if theirs, ours := b.both(args...); wire.ReplaceAllString(ours, "") != wire.ReplaceAllString(theirs, "") {
			t.Errorf("%q prints\n%s\nand rsync prints\n%s", args, ours, theirs)
		}
	}
	same("-av", "--stats", "./", "new")
	same("-av", "--stats", "./", "new")
	same("-avq", "a", "quiet")
	same("-rvn", "a", "dry")
	b.must(os.Chmod(b.src+"/z", 0o600))
	b.must(os.WriteFile(b.src+"/a/z", []byte("longer"), 0o644))
	b.must(os.Chtimes(b.src+"/a/z", time.Time{}, time.Now().Add(time.Hour)))
	same("-ai", "./", "new")
	same("-aii", "./", "new")
	same("-ah", "--stats", "--out-format=<<%o>>%i %-9n%L %B %M", "./", "format")
	same("-aP", "z", "progress")
	same("-a", "--info=name,stats1", "./", "info")
}

// Where rsync loses files, gatesync holds the deletions or saves the files.
//
//test:medium
func TestRsyncKeepsTheGuards(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	files(t, b.src+"/full", some(60))
	b.must(os.Mkdir(b.src+"/empty", 0o755))
	b.both("-a", "--delete", "full/", "d")
	before := b.listing(b.ours)
	for _, source := range []string{"empty/", "full/d1/"} {
		if a := b.gatesync("-an", "--delete", source, "d"); a.code != 25 {
			t.Fatalf("dry run of %s: %+v", source, a)
		}
	}
	if a := b.gatesync("-a", "--delete", "empty/", "d"); a.code != 25 || !strings.Contains(a.stderr, "--allow-mass-delete") {
		t.Fatalf("%+v", a)
	}
	if a := b.gatesync("-a", "--delete", "--allow-mass-delete", "empty/", "missing/", "d"); a.code != 23 || b.listing(b.ours) != before {
		t.Fatalf("%+v leaves\n%s", a, b.listing(b.ours))
	}
	write(t, b.ours, "d/local.xml", "made here")
	_, advice, _ := strings.Cut(b.gatesync("-a", "--delete", "full/", "d").stderr, "list them with: gatesync")
	if a := b.run("sh", "-c", gatesync+advice); b.listing(b.ours) != before || !strings.Contains(a.stdout, "local.xml") {
		t.Fatalf("the advice %q gives %+v", advice, a)
	}
	if a := b.gatesync("-a", "--delete", "--allow-mass-delete", "empty/", "d"); a.code != 0 || strings.Contains(b.listing(b.ours), "xml") {
		t.Fatalf("%+v", a)
	}
}

func TestRsyncConnectionFailures(t *testing.T) {
	t.Parallel()
	b := newRsyncBed(t, false).in(t, "case", func(string) {})
	for shell, want := range map[string]int{
		"false": 12, "no-such-shell": 12, "sh -c 'exit 255'": 255, "sh -c 'exit 127'": 127, "sh -c 'while read -r x; do :; done'": 30,
	} {
		if a := b.run(gatesync, "rsync", "-a", "--timeout=1", "-e", shell, "./", "host:dir"); a.code != want {
			t.Errorf("-e %q: %+v, want exit code %d", shell, a, want)
		}
	}
}

// WSO2's procedure is a cron job on the manager. It takes a lock, and runs rsync for each line of a list of workers.
func TestRsyncInWSO2Procedure(t *testing.T) {
	t.Parallel()
	const script = `mkdir lock || exit 1
trap 'rmdir lock' EXIT
for worker in $(cat workers-list.txt); do
	rsync --delete -arve "$SSH -o 'ConnectTimeout 30'" "$PWD/server/" "$worker" >> log 2>&1 || exit
done`
	shipped := map[string]string{"webapps/am.war": "war", "synapse-configs/default/sequences/main.xml": "<main/>"}
	b := newRsyncBed(t, true).in(t, "case", func(dir string) {
		files(t, dir+"/w1/server", shipped)
		files(t, dir+"/w2/server", shipped)
		files(t, dir+"/w2/server", map[string]string{"synapse-configs/default/api/stale.xml": "<stale/>"})
	})
	// The workers have gatesync in their PATH.
	withPath := filepath.Join(b.src, "ssh")
	writeScript(t, withPath, fmt.Sprintf(`#!/bin/bash
exec %s "${@:1:$#-1}" "PATH=%s:\$PATH; ${!#}"
`, b.ssh, filepath.Dir(b.binary)))
	api := "synapse-configs/default/api/admin--Shop_v1.xml"
	first := maps.Clone(shipped)
	first[api] = "<api/>"
	for _, change := range []map[string]string{first, {api: "", "executionplans/gold.siddhiql": "plan", "webapps/am.war": "updated"}} {
		files(t, b.src+"/server", change)
		for _, c := range []struct{ word, dir, ssh string }{{"rsync", b.theirs, b.ssh}, {gatesync + " rsync", b.ours, withPath}} {
			write(t, b.src, "workers-list.txt", fmt.Sprintf("%[1]s/w1/server\n%[1]s/w2/server/\n", b.host+c.dir))
			if a := b.run("env", "SSH="+c.ssh, "sh", "-c", strings.Replace(script, "rsync", c.word, 1)); a.code != 0 {
				t.Fatalf("%s: %+v\n%s", c.word, a, b.read(b.src+"/log"))
			}
		}
		if got, want := b.listing(b.ours), b.listing(b.theirs); got != want {
			t.Fatalf("the workers have\n%s\nand with rsync\n%s", got, want)
		}
	}
	if log := string(b.read(b.src + "/log")); strings.Count(log, "deleting "+api) != 4 {
		t.Errorf("the log:\n%s", log)
	}
}
