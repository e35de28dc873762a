package carbon

import (
	"path/filepath"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/host/system"
)

// PIDFile is written at each start of the product, and stays after its end.
const PIDFile = "wso2carbon.pid"

// PIDOf returns the number in a product's PIDFile, or 0. It may have gone to another program.
func PIDOf(home string) int {
	text, _ := smallfile.Read(filepath.Join(home, PIDFile), smallfile.PID) // without a number, no process is found
	pid, _ := strconv.Atoi(strings.Trim(string(text), "\x00 \t\r\n"))      // API Manager 2.6.0 fills the file with zero bytes
	return pid
}

// HomeOf returns the directory that a living process of a product names. proc is where the machine shows its processes.
func HomeOf(proc string, pid int) (home string, isProduct bool) {
	return propertyOf(proc, pid, "carbon.home")
}

// propertyOf returns the value of a Java property on the command line of a process, and reports whether it is there.
func propertyOf(proc string, pid int, name string) (value string, isSet bool) {
	for _, arg := range (system.Machine{Proc: proc}).ArgsOf(pid) {
		if value, isSet = strings.CutPrefix(arg, "-D"+name+"="); isSet {
			return value, true
		}
	}
	return "", false
}

// ProcessOf returns the living process of the product in a directory, or 0. earlier is the last result,
// which counts because a stop script may remove the PIDFile before the process has ended.
func ProcessOf(proc, home string, earlier int) int {
	for _, pid := range []int{PIDOf(home), earlier} {
		named, isProduct := HomeOf(proc, pid)
		if isProduct && (!filepath.IsAbs(named) || realpath.Of(named) == realpath.Of(home)) {
			return pid
		}
	}
	return 0
}
