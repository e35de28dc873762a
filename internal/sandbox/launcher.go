package sandbox

import (
	"fmt"
	"os"
	"os/exec"
	"strings"

	"golang.org/x/sys/unix"
)

const (
	// launcherName is the name under which Run starts this program again.
	launcherName = "gatesync-sandbox"
	// exchangeFD is the first of exec.Cmd.ExtraFiles.
	exchangeFD = 3
)

// Init functions run on the main thread. That matters, because capabilities belong to a thread.
func init() {
	if len(os.Args) != 1 || os.Args[0] != launcherName {
		return
	}
	unix.CloseOnExec(exchangeFD)
	exchange := os.NewFile(exchangeFD, launcherName)
	m, err := readMessage(exchange)
	if err == nil {
		if err = prepare(m.Command); err != nil {
			m = message{NotPrepared: err.Error()}
		} else if len(m.Command.Args) == 0 {
			os.Exit(0)
		} else {
			m = message{NotStarted: execute(m.Command).Error()}
		}
		err = writeMessage(exchange, m)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, launcherName+":", err)
	}
	os.Exit(1)
}

// prepare gives this process the mounts and the rights of a command.
func prepare(c Command) error {
	if c.View != nil {
		if err := mountView(*c.View, c.Confinement); err != nil {
			return err
		}
	}
	switch {
	case c.Confinement != nil:
		return becomeUser(c.Confinement.UID, c.Confinement.GID)
	case c.UserNamespace:
		return lowerAmbient(unix.CAP_SYS_ADMIN)
	case c.NoFileRights:
		return dropFileRights()
	}
	return nil
}

// execute replaces this process with the command. It returns only if that fails.
func execute(c Command) error {
	for _, variable := range c.Env {
		if path, ok := strings.CutPrefix(variable, "PATH="); ok {
			if err := os.Setenv("PATH", path); err != nil {
				return err
			}
		}
	}
	if c.Dir != "" {
		if err := os.Chdir(c.Dir); err != nil {
			return err
		}
	}
	program, err := exec.LookPath(c.Args[0])
	if err != nil {
		return err
	}
	return &os.PathError{Op: "exec", Path: program, Err: unix.Exec(program, c.Args, c.Env)}
}
