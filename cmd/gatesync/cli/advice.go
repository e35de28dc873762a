package cli

import (
	"regexp"
	"strings"
)

// advisedCommand matches a command in a message that is meant to be run on this node.
var advisedCommand = regexp.MustCompile("`gatesync (held|conflicts|approve|restore|retry|hold|rollout|resync)( [^`]*)?`")

// advise adds this node's data directory to the commands that a message names, so that they can be
// pasted.
func (a *app) advise(message string) string {
	return advisedCommand.ReplaceAllStringFunc(message, func(command string) string {
		if strings.Contains(command, "--data-dir") {
			return command
		}
		return strings.TrimSuffix(command, "`") + a.pastedDataDir() + "`"
	})
}

// advisedError is an error whose message has passed through advise.
type advisedError struct {
	message string
	cause   error
}

func (e *advisedError) Error() string { return e.message }
func (e *advisedError) Unwrap() error { return e.cause }

// adviseError is advise for an error, which may be nil.
func (a *app) adviseError(err error) error {
	if err == nil {
		return nil
	}
	return &advisedError{a.advise(err.Error()), err}
}
