package cli

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/gatesync/gatesync/internal/host/freeport"
)

// TestScripts runs the scripts in testdata/script against real daemons. The node NAME has its tree in NAME/tree.
// The scripts have these additional commands:
//
//	node NAME [FLAG…]   creates a node; gw1 founds the cluster, and others join it
//	port VARIABLE       reserves an address, and sets the variable to it
//	exits CODE ARG…     runs a program, and requires that exit code
//	eventually TEXT ARG…  repeats a program until its output contains the text
//
// The programs gw1 and gw2 are gatesync with the data directory of that node.
//
//test:medium
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		Dir:   filepath.Join("testdata", "script"),
		Setup: installNodePrograms,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"node": scriptNode, "port": scriptPort, "exits": scriptExits, "eventually": scriptEventually,
		},
	})
}

func installNodePrograms(env *testscript.Env) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	bin, err := filepath.Abs(filepath.Join("testdata", "programs"))
	if err != nil {
		return err
	}
	closed, err := freeport.Reserve()
	if err != nil {
		return err
	}
	env.Defer(closed.Release)
	env.Setenv("MANUAL", filepath.Join(bin, "../../../../../docs"))
	env.Vars = append(env.Vars, asProgram, "PROGRAM="+self, "PATH="+bin+":"+env.Getenv("PATH"), "CLOSED_PORT="+closed.Addr.String())
	return nil
}

func scriptNode(ts *testscript.TestScript, _ bool, args []string) {
	name, command := args[0], []string{"init"}
	port, err := freeport.Reserve()
	ts.Check(err)
	ts.Defer(port.Release)
	if name == "gw1" {
		ts.Setenv("FOUNDER", port.Addr.String())
	} else {
		ts.Check(ts.Exec("gw1", "token"))
		command = []string{"join", ts.Getenv("FOUNDER"), "--token", strings.TrimSpace(ts.ReadFile("stdout"))}
	}
	command = append(command, "--name", name, "--listen", port.Addr.String(), "--http", "", "--tree", "server="+ts.MkAbs(name+"/tree"))
	ts.Check(ts.Exec(name, append(command, args[1:]...)...))
}

func scriptPort(ts *testscript.TestScript, _ bool, args []string) {
	port, err := freeport.Reserve()
	ts.Check(err)
	ts.Defer(port.Release)
	ts.Setenv(args[0], port.Addr.String())
}

func scriptExits(ts *testscript.TestScript, _ bool, args []string) {
	err := ts.Exec(args[1], args[2:]...)
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || strconv.Itoa(exit.ExitCode()) != args[0] {
		ts.Fatalf("got %v, want exit code %s", err, args[0])
	}
}

func scriptEventually(ts *testscript.TestScript, _ bool, args []string) {
	for end, again := time.Now().Add(time.Minute), time.Tick(100*time.Millisecond); ; <-again {
		err := ts.Exec(args[1], args[2:]...)
		if strings.Contains(ts.ReadFile("stdout"), args[0]) {
			return
		}
		if time.Now().After(end) {
			ts.Fatalf("the output never contained %q; last error: %v", args[0], err)
		}
	}
}
