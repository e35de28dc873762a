package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	grpcstatus "google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/command/client"
	"github.com/gatesync/gatesync/node/local"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// reconnectInterval is how often `log --follow` looks for a daemon that has stopped.
const reconnectInterval = 500 * time.Millisecond

// logStream is one run of `log --follow`.
type logStream struct {
	logPrinter
	client.Follower
	typed []string       // the paths on the command line
	first *status.Status // when the stream began
}

// errOtherHistory ends a stream, because the numbers of revisions now mean other revisions.
var errOtherHistory = errors.New("the cluster was recovered, restored or replaced, so its revisions may differ: start the command again")

// run prints revisions until ctx ends. It waits while the daemon restarts.
func (s *logStream) run(ctx context.Context) error {
	for {
		err := s.app.withLocal(ctx, func(conn pb.LocalClient) error { return s.follow(ctx, s.app.client(conn)) })
		switch {
		case ctx.Err() != nil:
			return nil
		case s.first == nil || !daemonLost(err):
			return err
		}
		fmt.Fprintln(s.app.Stderr, "the daemon does not answer; waiting for it")
		for back := false; !back; back = s.app.daemonAnswers(ctx) {
			if await.For(ctx, reconnectInterval) != nil {
				return nil
			}
		}
	}
}

// daemonLost reports whether a call failed because the daemon has stopped or hangs.
func daemonLost(err error) bool {
	code := grpcstatus.Code(err)
	return errors.As(err, new(*local.EndedError)) || errors.As(err, new(*local.HungError)) || notRunning(err) ||
		code == codes.Unavailable || code == codes.Canceled
}

func (s *logStream) follow(ctx context.Context, c client.Client) error {
	now, err := client.Status(ctx, c)
	if err != nil {
		return err
	}
	if s.first == nil {
		if err := locateLog(ctx, c, &s.Query, s.typed); err != nil {
			return err
		}
		if now.CaughtUp && uint64(s.Query.After) > now.Revision {
			c.Notice(fmt.Sprintf("the newest revision is %d; waiting for revision %d", now.Revision, s.Query.After+1))
		}
		s.first = &now
	}
	if now.Cluster != s.first.Cluster || now.Incarnation != s.first.Incarnation {
		return errOtherHistory
	}
	names := memberNames(now)
	return s.Follow(ctx, c, func(e client.LogEntry) error {
		if _, known := names[e.ID.Node]; !known { // the node may have joined meanwhile
			if now, err = client.Status(ctx, c); err != nil {
				return err
			}
			names[e.ID.Node] = memberNames(now)[e.ID.Node]
		}
		if s.app.json {
			return s.printLine(ctx, c, e, names)
		}
		return s.show(ctx, c, e, names)
	})
}

// printLine prints a revision as one line of JSON.
func (s *logStream) printLine(ctx context.Context, c client.Client, e client.LogEntry, names map[string]string) error {
	line := newJSONLogEntry(e, names)
	if s.patch {
		line.Changes = []jsonChange{}
		err := c.Compare(ctx, e.Changes, func(d client.Difference) error {
			change := newJSONDifference(d)
			change.Diff = d.Text
			line.Changes = append(line.Changes, change)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return s.app.printLine(line)
}
