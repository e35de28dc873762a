package integration

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// `make packages` makes a release's files for this machine alone, and both packages have the whole
// manual. integration/guides installs them.
func TestPackages(t *testing.T) {
	t.Parallel()
	needRoot(t, "rpm:rpm", "dpkg:dpkg-deb", "make:make")
	out, root := t.TempDir(), t.TempDir()
	must := func(script string) string {
		t.Helper()
		text, err := sh("bash", "-ec", "out=$1 root=$2; "+script, "bash", out, root)
		if err != nil {
			t.Fatalf("%s: %v\n%s", script, err, text)
		}
		return text
	}
	must(`OUT=$out make -C .. packages`)
	want := regexp.MustCompile(`^gatesync-\d\S+\.rpm: OK\ngatesync-linux-` + runtime.GOARCH + `: OK\n` +
		`gatesync\.cdx\.json: OK\ngatesync_\S+_` + runtime.GOARCH + `\.deb: OK\s*$`)
	if got := must(`cd "$out"; sha256sum --check SHA256SUMS | LC_ALL=C sort`); !want.MatchString(got) {
		t.Errorf("the checksums are not those of one program, its parts and two packages:\n%s", got)
	}

	must(`dpkg-deb --extract "$out"/*.deb "$root"; cd "$root/usr/share"
		ln -s /usr/share/common-licenses .
		bash -n bash-completion/completions/gatesync
		ls man/man1/gatesync-up.1.gz doc/gatesync/{copyright,changelog.Debian.gz,README.md,docs/installing.md,examples/gatesync.yaml}
		zgrep -q hooks.health_within man/man5/gatesync.yaml.5.gz
		test -z "$(grep -r --include='*.md' '^<!--' doc)"
		zgrep -q '^==== github.com/hashicorp/raft ' doc/gatesync/third-party-licenses.gz`)
	inRPM := must(`rpm --query --list --package "$out"/*.rpm`) + "\n"
	link := regexp.MustCompile(`\]\(([^)#:]+)[)#]`)
	err := filepath.WalkDir(filepath.Join(root, "usr/share/doc"), func(page string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(page) != ".md" {
			return err
		}
		text, err := os.ReadFile(page)
		for _, match := range link.FindAllStringSubmatch(string(text), -1) {
			target := filepath.Join(filepath.Dir(page), match[1])
			if _, err := os.Stat(target); err != nil || !strings.Contains(inRPM, strings.TrimPrefix(target, root)+"\n") {
				t.Errorf("%s links to %s, which a package lacks: add it to dist/packages/build", filepath.Base(page), match[1])
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
