package transport

import (
	"strings"

	"github.com/gatesync/gatesync/cluster"
)

// History lets two members of one incarnation compare their logs in each handshake. A caller sends
// its note as one more name in ALPN, and a server in its greeting. Older versions ignore both.
type History interface {
	// Tell returns the note for a member, or "".
	Tell(peer cluster.NodeID) string
	// Hear judges a member's note, which may be "". refused is set if the member takes this run for a
	// copy or an older state. An error ends the connection, and Config.Refused is not called.
	Hear(peer cluster.NodeID, note string, refused bool) error
}

const (
	notePrefix = "gatesync-log/1:"
	maxNote    = 255 - len(notePrefix)
)

// noteFor returns the names for ALPN that carry the note for a member.
func (d dialer) noteFor(peer cluster.NodeID) []string {
	if d.history == nil || peer == "" {
		return nil
	}
	if note := d.history.Tell(peer); note != "" && len(note) <= maxNote {
		return []string{notePrefix + note}
	}
	return nil
}

func parseNote(protos []string) string {
	for _, p := range protos {
		if note, ok := strings.CutPrefix(p, notePrefix); ok {
			return note
		}
	}
	return ""
}

// sameHistory judges the note in a server's greeting.
func (d dialer) sameHistory(peer cluster.NodeID, g greeting) error {
	if d.history == nil || d.self.incarnation() != g.Instance.incarnation() {
		return nil
	}
	return d.history.Hear(peer, g.Note, g.Verdict == verdictTwin || g.Verdict == verdictPast || g.Verdict == verdictWentBack)
}

// sameHistory judges a caller's note, and prepares the answer.
func (s *Server) sameHistory(in *incomingConn) error {
	if s.cfg.History == nil || in.is.Nonce == "" || in.is.incarnation() != s.cfg.Instance.incarnation() {
		return nil
	}
	err := s.cfg.History.Hear(in.peer, in.note, false)
	in.answer = s.cfg.History.Tell(in.peer)
	return err
}
