package top

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/node/local"
)

const (
	refreshInterval = time.Second
	AnswerTimeout   = 8 * time.Second // for each call of a Source
	defaultWidth    = 100             // columns, if the output has no width
)

// Source asks the daemon for the current overview.
type Source func(context.Context) (*overview.Overview, error)

// Print writes one overview as plain text, for pipes and files.
func Print(ctx context.Context, source Source, w io.Writer) error {
	o, err := source(ctx)
	if err != nil {
		return err
	}
	for _, l := range draw(o, defaultWidth) {
		fmt.Fprintln(w, l.paint(false))
	}
	return nil
}

// Watch shows the overview until the user presses q or ctx ends. It continues when the daemon restarts.
func Watch(ctx context.Context, source Source, keyboard io.Reader, terminal *os.File, colours bool) error {
	ctx, quit := context.WithCancel(ctx)
	defer quit()
	s := &screen{out: terminal, colours: colours, keys: make(chan byte, 16)}
	if f, ok := keyboard.(*os.File); ok {
		defer s.readKeys(int(f.Fd()), quit)()
	}
	if _, err := terminal.WriteString(enterScreen); err != nil {
		return err
	}
	defer func() { _, _ = terminal.WriteString(leaveScreen) }()
	tick := time.Tick(refreshInterval)
	for {
		o, err := source(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			s.draw = func(width int) []line { return draw(o, width) }
		case errors.As(err, new(*local.NotRunningError)) || errors.Is(err, context.DeadlineExceeded):
			s.draw = func(width int) []line { return wrap("", err.Error(), levelStyle[overview.Problem], width) }
		default:
			return err
		}
		if err := s.show(ctx, tick); err != nil || ctx.Err() != nil {
			return err
		}
	}
}
