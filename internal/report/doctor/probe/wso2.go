package probe

import (
	"slices"
	"strings"

	"github.com/gatesync/gatesync/internal/host/system"
)

// WSO2Worker returns the id of a process that runs with -DworkerNode, or 0 if it sees none.
func (m Machine) WSO2Worker() int {
	isWorkerOption := func(arg string) bool {
		name, value, _ := strings.Cut(arg, "=")
		return name == "-DworkerNode" && !strings.EqualFold(value, "false")
	}
	isWorker := func(args []string) bool { return slices.ContainsFunc(args, isWorkerOption) }
	return system.Machine{Proc: m.path("")}.FindProcess(0, isWorker)
}
