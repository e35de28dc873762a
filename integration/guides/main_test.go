package guides

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/program"
)

// repository is the root of the checkout.
const repository = "../.."

// debianPackage is the path of the package under test. It is set once, by TestMain.
var debianPackage string

// TestMain builds the package, unless $GATESYNC_DEB names one, and runs the tests.
func TestMain(m *testing.M) {
	// The guides mostly wait, so several share a processor. With more of them, hosts miss their timeouts.
	if err := flag.Set("test.parallel", strconv.Itoa(min(16, 4*runtime.NumCPU()))); err != nil {
		panic(err)
	}
	if debianPackage = os.Getenv("GATESYNC_DEB"); debianPackage != "" {
		os.Exit(m.Run())
	}
	os.Exit(program.Run(func(path string) int {
		dir, err := os.MkdirTemp("", "gatesync-deb-")
		if err == nil {
			defer func() { _ = os.RemoveAll(dir) }() // a temporary directory
			debianPackage, err = buildPackage(path, dir)
		}
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		return m.Run()
	}))
}

// buildPackage makes the Debian package of a program in dir, and returns its path.
func buildPackage(program, dir string) (string, error) {
	cmd := exec.Command(filepath.Join(repository, "dist/packages/build"))
	cmd.Env = append(os.Environ(), "PROGRAM="+program, "OUT="+dir, "FORMATS=deb")
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building the package: %w\n%s", err, out)
	}
	found, err := filepath.Glob(filepath.Join(dir, "*.deb"))
	if err != nil || len(found) != 1 {
		return "", fmt.Errorf("the build made %d Debian packages instead of one:\n%s", len(found), out)
	}
	return found[0], nil
}

// needs fails the test unless this machine has a file of a Debian package.
func needs(t *testing.T, debian, file string) {
	t.Helper()
	if _, err := os.Stat(file); err != nil {
		t.Fatalf("%s is missing: apt-get install %s", file, debian)
	}
}
