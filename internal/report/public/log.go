package public

import (
	"context"
	"log/slog"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/quote"
)

// Logger returns a logger that leaves the output of programs out of each line.
func Logger(l *slog.Logger) *slog.Logger { return slog.New(handler{l.Handler()}) }

type handler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h handler) Handle(ctx context.Context, r slog.Record) error {
	line := slog.NewRecord(r.Time, r.Level, quote.Hide(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		line.AddAttrs(hideIn(a))
		return true
	})
	return h.Handler.Handle(ctx, line)
}

// WithAttrs implements slog.Handler.
func (h handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return handler{h.Handler.WithAttrs(lists.Map(attrs, hideIn))}
}

// WithGroup implements slog.Handler.
func (h handler) WithGroup(name string) slog.Handler { return handler{h.Handler.WithGroup(name)} }

// hideIn keeps the type of a value that has nothing to hide.
func hideIn(a slog.Attr) slog.Attr {
	text := a.Value.Resolve().String()
	if shown := quote.Hide(text); shown != text && a.Key != "path" {
		return slog.String(a.Key, shown)
	}
	return a
}
