package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
)

func main() {
	orOrdinary := flag.Bool("or-ordinary", false, "use the ordinary scheduler if a replay is not possible here")
	flag.Parse()
	if flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: replay [-or-ordinary] test FLAG... PACKAGE...")
		os.Exit(2)
	}

	// The go command gets an interrupt too, and ends. This program stays to remove the copies.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)

	err := runWithReplay(flag.Args())
	if _, unfit := errors.AsType[unfitError](err); unfit && *orOrdinary {
		fmt.Fprintf(os.Stderr, "%v, so the ordinary scheduler is used\n", err)
		err = run(exec.Command("go", flag.Args()...))
	}

	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		os.Exit(exit.ExitCode())
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// runWithReplay runs a subcommand of go with the edited runtime.
func runWithReplay(args []string) (err error) {
	installed, err := findGo()
	if err != nil {
		return err
	}
	files, err := installed.editedFiles()
	if err != nil {
		return err
	}
	if err := checkMemoryDisk(memoryDisk); err != nil {
		return err
	}

	work, err := os.MkdirTemp("", "replay")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(work)) }()

	// Go refuses an overlay inside the module cache, where a downloaded toolchain lies. A link gives it another path.
	root := filepath.Join(work, "go")
	if err := os.Symlink(installed.Root, root); err != nil {
		return err
	}
	overlay, err := writeOverlay(work, root, files)
	if err != nil {
		return err
	}

	args = slices.Insert(args, 1, "-tags", "replay", "-overlay", overlay)
	cmd := exec.Command(filepath.Join(root, "bin", "go"), args...)
	cmd.Env = append(os.Environ(), "GOROOT="+root, "GOTOOLCHAIN=local")
	return run(cmd)
}

func run(cmd *exec.Cmd) error {
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	return cmd.Run()
}
