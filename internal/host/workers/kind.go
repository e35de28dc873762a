package workers

import (
	"slices"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/internal/base/lists"
)

// Kind is what one kind of gateway knows about its processes, and about the commands that reload it.
type Kind interface {
	// Name returns the name of the gateway's program, and of the unit that its package installs.
	Name() string
	// Reloads describes a reload.
	Reloads() Reloads
	// ReadCommand recognizes a reload command that only this kind has. args has at least two words.
	ReadCommand(args []string) (Command, bool)

	// IsMaster reports whether a process is a master, which replaces its workers in a reload.
	IsMaster(p Process) bool
	// IsMain reports whether a process is the first one of a gateway, with or without workers. It is asked about all processes.
	IsMain(p Process) bool
	// IsWorker reports whether a child with the master's name may accept connections.
	IsWorker(child Process) bool
	// IsReady reports whether a master would act on the signal now. A reload is over only then.
	IsReady(master Process) bool

	// MainFile returns the first file of the configuration that the command line of a test names, or "".
	MainFile(test []string) string
	// Runs reports whether a main process with some command line has this main file, and may have this pid file.
	Runs(started []string, mainFile, pidFile string) bool
}

// Reloads describes how one kind of gateway reloads.
type Reloads struct {
	Signal syscall.Signal // makes the master reload; 0 if none does
	// OtherNames are those of further programs and units with the same behaviour.
	OtherNames []string
	// KeepsOldWorkers is set if an old worker looks like a current one until its connections end.
	// Otherwise the old ones go at once, and a new worker may also replace one that has crashed.
	KeepsOldWorkers bool
	// LosesSignals is set if a master that is not ready ignores the signal, instead of acting on it later.
	LosesSignals bool
	// StartsInWorker is set if a new child may read the files and open the ports itself. It is a worker only after that,
	// and its exit before that is the failure of the reload.
	StartsInWorker bool
}

// Command is what a gateway's own reload command says about the master. One of the fields is set.
type Command struct {
	PIDFile string // see PIDFileIn
	Direct  Direct
}

// Direct is a command with which the gateway's program finds its master, and signals it.
type Direct interface {
	// PIDFile returns the file that the program reads in the working directory dir, or "" if that is unknown.
	// test, which may be nil, names the configuration if the command does not.
	PIDFile(dir string, test []string) string
	// Addresses reports whether the command is meant for a master with some command line.
	Addresses(started []string) bool
}

// Kinds are the kinds of gateway that a caller knows.
type Kinds []Kind

// masterKind returns the kind whose master a process is, or nil.
func (kinds Kinds) masterKind(p Process) Kind {
	kind, _ := lists.Find(kinds, func(k Kind) bool { return k.IsMaster(p) })
	return kind
}

// mainKind returns the kind whose main process a process is, or nil.
func (kinds Kinds) mainKind(p Process) Kind {
	kind, _ := lists.Find(kinds, func(k Kind) bool { return k.IsMain(p) })
	return kind
}

func (kinds Kinds) has(name string) bool {
	return slices.ContainsFunc(kinds, func(k Kind) bool { return k.Name() == name })
}

// owns reports whether a unit or a pid file is named after a gateway, like NAME@site.service or NAME.pid.
func (kinds Kinds) owns(name string) bool {
	if end := strings.IndexAny(name, ".@"); end >= 0 {
		name = name[:end]
	}
	return kinds.has(name) || slices.ContainsFunc(kinds, func(k Kind) bool { return slices.Contains(k.Reloads().OtherNames, name) })
}
