package raftstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// raftLog passes Raft's messages to the logger. Raft's informational messages
// become debug messages, because there are many of them. The Store itself reports
// a new leader. An error that concerns another member is a warning here, because this
// node goes on.
type raftLog struct{ to *slog.Logger }

func newRaftLogger(to *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Level: hclog.Off, Output: io.Discard})
	l.RegisterSink(raftLog{to})
	return l
}

// Accept implements hclog.SinkAdapter.
func (l raftLog) Accept(_ string, level hclog.Level, msg string, args ...any) {
	to := slog.LevelDebug
	switch level {
	case hclog.Warn:
		to = slog.LevelWarn
	case hclog.Error:
		to = slog.LevelError
		if aboutPeer(msg, args) {
			to = slog.LevelWarn
		}
	}
	if routine(msg, args) {
		to = slog.LevelDebug
	}
	l.to.Log(context.Background(), to, "raft: "+msg, args...)
}

// routine reports whether a warning of Raft is part of every start or join, such as the first election and the
// leader's search for the end of a shorter log.
func routine(msg string, args []any) bool {
	has := func(key, value string) bool {
		for i := 0; i+1 < len(args); i += 2 {
			if args[i] == key {
				return fmt.Sprint(args[i+1]) == value
			}
		}
		return false
	}
	switch msg {
	case "appendEntries rejected, sending older logs", "no known peers, aborting election":
		return true
	case "failed to heartbeat to": // a joiner does not listen yet; the finding member-down warns if that lasts
		return slices.ContainsFunc(args, func(arg any) bool {
			err, ok := arg.(error)
			return ok && errors.As(err, new(dialError))
		})
	case "failed to take snapshot":
		return has("error", raft.ErrNothingNewToSnapshot.Error())
	case "failed to persist vote":
		return has("error", errMayNotLead.Error())
	case "failed to get previous log":
		return has("error", raft.ErrLogNotFound.Error())
	case "heartbeat timeout reached, starting election":
		return has("last-leader-id", "")
	}
	return false
}

// aboutPeer reports whether a message is about another member or the connection to it.
func aboutPeer(msg string, args []any) bool {
	if msg == "failed to decode incoming command" || msg == "failed to flush response" {
		return true
	}
	for i := 0; i < len(args); i += 2 {
		switch args[i] {
		case "peer", "target", "server-id":
			return true
		}
	}
	return false
}
