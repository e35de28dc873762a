package system

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/internal/base/smallfile"
)

// effectiveID is the place of the effective id among the user ids of a process.
const effectiveID = 1

// Start is how a gateway is started. The zero value means that this is unknown.
type Start struct {
	Args []string
	Env  map[string]string
	Dir  string
	Root bool // it is a process of root
}

// Processes returns the arguments of each visible process.
func (m Machine) Processes() (all [][]string) {
	for _, process := range m.Visible() {
		if args := argsOf(process); strings.Join(args, "") != "" {
			all = append(all, args)
		}
	}
	return all
}

// StartOfProcess returns what the proc file system shows of how a process was started.
func (m Machine) StartOfProcess(pid string) Start {
	number, _ := strconv.Atoi(pid) // no process has the number 0
	process, err := m.Process(number)
	if err != nil {
		return Start{}
	}

	s := Start{Args: argsOf(process), Env: map[string]string{}}
	s.Dir, _ = process.Cwd()            // unknown for another user's process
	environment, _ := process.Environ() // likewise
	if status, err := process.NewStatus(); err == nil {
		s.Root = status.UIDs[effectiveID] == 0
	}
	for _, variable := range environment {
		if name, value, ok := strings.Cut(variable, "="); ok {
			s.Env[name] = value
		}
	}
	return s
}

// PIDIn returns the process id in a pid file, or "".
func PIDIn(file string) string {
	content, _ := smallfile.Read(file, smallfile.PID) // an unreadable file names no process
	return Submatch(`^\s*(\d+)`, string(content))
}

// ProbePID returns an error unless the process in the first line of a pid file exists. It needs no right over that process.
func ProbePID(file string) error {
	content, err := smallfile.Read(file, smallfile.PID)
	if err != nil {
		return err
	}
	line, _, _ := strings.Cut(string(content), "\n")
	pid, err := strconv.ParseInt(strings.TrimSpace(line), 10, 32)
	if err != nil || pid <= 0 {
		return fmt.Errorf("%s has no process id", file)
	}
	if err := syscall.Kill(int(pid), 0); err != nil && !errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("process %d of %s: %w", pid, file, err)
	}
	return nil
}

// OptionValues returns the arguments that follow an option.
func OptionValues(args []string, option string) (values []string) {
	for i := 1; i < len(args); i++ {
		if args[i-1] == option {
			values = append(values, args[i])
		}
	}
	return values
}

// Submatch returns the first group of a pattern in a text, or "".
func Submatch(pattern, text string) string {
	if m := regexp.MustCompile(pattern).FindStringSubmatch(text); m != nil {
		return m[1]
	}
	return ""
}
