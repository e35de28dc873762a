package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestWaitReportsOnlyHoldsThatLast(t *testing.T) {
	const s, never = time.Second, time.Hour
	for name, c := range map[string]struct {
		holds              holds
		age, ends, timeout time.Duration
		held               bool
		took               time.Duration
	}{
		"no hold":                {age: never},
		"an old hold":            {holds: holds{members: 1}, age: never, ends: never, held: true},
		"an accident":            {holds: holds{members: 1}, ends: never, held: true, took: holdNewsTimeout},
		"a short timeout":        {holds: holds{members: 1}, ends: never, timeout: s, held: true, took: s},
		"replacements have come": {holds: holds{members: 1, reviewing: true}, age: never, ends: 12 * s, took: 12 * s},
		"files come for ever":    {holds: holds{members: 1, reviewing: true}, ends: never, held: true, took: reviewTimeout},
		"the same deletion":      {holds: holds{members: 3, elsewhere: true}, ends: 6 * s, took: 6 * s},
		"different deletions":    {holds: holds{members: 2, elsewhere: true}, ends: never, held: true, took: agreementTimeout},
		"restored elsewhere":     {holds: holds{members: 1, elsewhere: true}, age: never, ends: 2 * s, took: 2 * s},
	} {
		synctest.Test(t, func(t *testing.T) {
			begun := time.Now()
			if c.timeout == 0 {
				c.timeout = time.Minute
			}
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			defer cancel()
			look := func(context.Context) (h holds) {
				if time.Since(begun) < c.ends {
					h = c.holds
				}
				h.changed = begun.Add(-c.age)
				return h
			}
			res, err := untilJudged(ctx, look, func(ctx context.Context) (*pb.WaitResponse, error) {
				return &pb.WaitResponse{Held: make([]string, look(ctx).members)}, ctx.Err()
			})
			if took := time.Since(begun); err != nil || len(res.GetHeld()) > 0 != c.held || took != c.took {
				t.Errorf("%s: %v, %v after %s; want held=%v after %s", name, res, err, took, c.held, c.took)
			}
		})
	}
}
