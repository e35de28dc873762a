package node

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"
	"unicode"
)

const (
	// repeatWindow is how soon a line has to recur to count as a repetition.
	repeatWindow = time.Minute
	// reminderInterval is how often a lasting problem is logged again.
	reminderInterval = time.Hour
	// maxTrackedLines bounds how many lines are remembered.
	maxTrackedLines = 1024
)

// dedupHandler logs a problem when it begins, and not at each attempt. So a member that is down
// for a night causes a few lines, and not thousands.
//
// If a warning or an error comes again within a minute, it is logged with the level debug.
// Lines are the same if they differ only in numbers. A lasting problem is logged once an
// hour. Lines without a peer or an error report a change of state and always appear. A
// dedupHandler is safe for concurrent use.
type dedupHandler struct {
	slog.Handler
	about string // the attributes of the logger, as far as they count
	seen  *lineHistory
}

// lineHistory remembers the lines that were logged.
type lineHistory struct {
	mu  sync.Mutex
	all map[string]*lineTimes
}

// lineTimes records when a line last occurred, and when it was last logged.
type lineTimes struct{ came, told time.Time }

// deduplicate wraps a logger's handler.
func deduplicate(logger *slog.Logger) *slog.Logger {
	return slog.New(&dedupHandler{Handler: logger.Handler(), seen: &lineHistory{all: map[string]*lineTimes{}}})
}

// WithAttrs implements slog.Handler.
func (l *dedupHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	about := l.about
	for _, a := range attrs {
		about += subject(a)
	}
	return &dedupHandler{Handler: l.Handler.WithAttrs(attrs), about: about, seen: l.seen}
}

// WithGroup implements slog.Handler.
func (l *dedupHandler) WithGroup(name string) slog.Handler {
	return &dedupHandler{Handler: l.Handler.WithGroup(name), about: l.about, seen: l.seen}
}

// Handle implements slog.Handler.
func (l *dedupHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level >= slog.LevelWarn {
		key := l.about + r.Message
		r.Attrs(func(a slog.Attr) bool { key += subject(a); return true })
		attempt := key != l.about+r.Message || strings.HasPrefix(r.Message, "raft: ")
		if attempt && !l.seen.news(key, r.Time) {
			if !l.Enabled(ctx, slog.LevelDebug) {
				return nil
			}
			r = r.Clone()
			r.Level = slog.LevelDebug
		}
	}
	return l.Handler.Handle(ctx, r)
}

// subject returns the part of an attribute that distinguishes lines. Times, counts and
// changing ports are left out.
func subject(a slog.Attr) string {
	switch a.Key {
	case "peer", "server-id", "target", "from", "candidate", "verdict", "tree", "path", "part", "id", "leader":
		return fmt.Sprintf(" %s=%v", a.Key, a.Value)
	case "err", "error":
		return " " + strings.Map(func(r rune) rune {
			if unicode.IsDigit(r) {
				return -1
			}
			return r
		}, a.Value.String())
	}
	return ""
}

// news reports whether a line has to be logged with its own level.
func (t *lineHistory) news(key string, now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	known := t.all[key]
	if known == nil {
		if len(t.all) >= maxTrackedLines {
			clear(t.all)
		}
		known = &lineTimes{}
		t.all[key] = known
	}
	again := now.Sub(known.came) > repeatWindow || now.Sub(known.told) > reminderInterval
	known.came = now
	if again {
		known.told = now
	}
	return again
}
