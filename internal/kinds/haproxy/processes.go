package haproxy

import (
	"cmp"
	"slices"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/internal/host/workers"
)

// Reloads implements workers.Kind. An old worker finishes its connections.
func (Gateway) Reloads() workers.Reloads {
	return workers.Reloads{Signal: syscall.SIGUSR2, KeepsOldWorkers: true, LosesSignals: true, StartsInWorker: true}
}

// isFirst reports whether a process is HAProxy, and no child of it.
func (g Gateway) isFirst(p workers.Process) bool {
	return p.Name() == g.Name() && p.Parent().Name() != g.Name()
}

// IsMaster reports whether a process has the option -W or children. The configuration may also ask for a master.
func (g Gateway) IsMaster(p workers.Process) bool {
	return g.isFirst(p) && (strings.Contains(p.CommandLine(), " -W") || len(p.Children()) > 0)
}

// IsMain reports whether a process is a master, or an HAProxy that runs without one. With -c it only tests its files.
func (g Gateway) IsMain(p workers.Process) bool {
	return g.isFirst(p) && !slices.Contains(strings.Fields(p.CommandLine()), "-c")
}

// IsWorker reports whether a child has opened its ports. Only then does HAProxy install the handler that pauses them.
func (Gateway) IsWorker(child workers.Process) bool { return child.Catches(syscall.SIGTTOU) }

// IsReady reports false during a start or a reload. The master blocks its signals until it has the result.
// The first releases of 3.1 and 3.2 do not, so each child must also have unblocked its own. It does that right before it reports success.
func (g Gateway) IsReady(master workers.Process) bool {
	isStarting := func(child workers.Process) bool { return child.Name() == g.Name() && !child.Handles(syscall.SIGTTOU) }
	return master.Handles(syscall.SIGUSR2) && !slices.ContainsFunc(master.Children(), isStarting)
}

// MainFile implements workers.Kind.
func (Gateway) MainFile(test []string) string { return workers.NamedFile(test) }

// Runs implements workers.Kind.
func (Gateway) Runs(started []string, mainFile, pidFile string) bool {
	return workers.NamedFile(started) == mainFile && cmp.Or(workers.Option(started, "-p"), pidFile) == pidFile
}

// ReadCommand recognizes the hook that Find writes for an HAProxy without a master.
func (Gateway) ReadCommand(args []string) (workers.Command, bool) {
	file, named := workers.PIDFileIn(workers.Option(args[1:], "-sf"))
	return workers.Command{PIDFile: file}, named && args[0] == "$@"
}
