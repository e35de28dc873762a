package transport

import (
	"crypto/x509"
	"encoding/binary"
	"fmt"
	"io"
	"math"
)

// Comparison compares the logs of both ends of one handshake, before any message of Raft passes. The caller sends its
// summary. The server sends its greeting, its summary and its answer. The caller sends its answer and does not wait,
// because both ends judge the same four messages.
type Comparison interface {
	// Summary describes this node's log.
	Summary() []byte
	// Answer looks the other node's summary up in this node's log. run is what the handshake has said about that node.
	Answer(summary []byte, run Instance) ([]byte, error)
	// Judge takes the other node's answer, and returns an error to end the connection. proven is set if the cluster's CA has signed
	// that node's incarnation. refused is set if that node takes this run for a copy or an older state.
	Judge(answer []byte, proven, refused bool) error
}

// comparing is the suffix in ALPN for a protocol that begins with a Comparison.
const comparing = "+logs"

// exchange is the state of a Comparison.
type exchange struct {
	Comparison        // nil if there is none
	answer     []byte // the server's
	failed     error  // of the Comparison, and not of the connection
}

// call does the caller's part, apart from judging.
func (x *exchange) call(c io.ReadWriter, begin func() (Comparison, error)) (g greeting, err error) {
	if x.Comparison, x.failed = begin(); x.failed != nil {
		return g, x.failed
	}
	if err := writeFrames(c, x.Summary()); err != nil {
		return g, err
	}
	if g, err = readGreeting(c); err != nil || !g.Compares {
		return g, err
	}
	summary, err := readFrame(c, maxFrame)
	if err != nil {
		return g, err
	}
	if x.answer, err = readFrame(c, maxFrame); err != nil {
		return g, err
	}
	var own []byte
	if own, x.failed = x.Answer(summary, g.Instance); x.failed != nil {
		return g, x.failed
	}
	return g, writeFrames(c, own)
}

// hearLog prepares the answer to what a caller has said about its log.
func (s *Server) hearLog(in *incomingConn) error {
	if in.summary == nil {
		if in.overrules {
			overruled(s.cfg.Arbiter, in.peer, in.is)
		}
		return nil
	}
	c, err := s.cfg.Compare(in.peer, "")
	if err != nil {
		return err
	}
	if in.logs.answer, err = c.Answer(in.summary, in.is); err == nil {
		in.logs.Comparison = c
	}
	return err
}

// serve does the server's part after its greeting.
func (x *exchange) serve(c io.ReadWriter, proven bool) error {
	if err := writeFrames(c, x.Summary(), x.answer); err != nil {
		return err
	}
	answer, err := readFrame(c, maxFrame)
	if err != nil {
		return err
	}
	return x.Judge(answer, proven, false)
}

// proven reports whether another node's incarnation is this node's, or is signed by one of the CAs.
func (d dialer) proven(theirs Instance, proof string, cas []*x509.Certificate) bool {
	return theirs.incarnation() == d.Instance.incarnation() || lifeProven(d.ClusterID, theirs.incarnation(), proof, cas)
}

// maxFrame is the limit of a message with a length of two bytes.
const maxFrame = math.MaxUint16

func writeFrames(w io.Writer, frames ...[]byte) error {
	var all []byte
	for _, f := range frames {
		if len(f) > maxFrame {
			return fmt.Errorf("a message of %d bytes, the limit is %d", len(f), maxFrame)
		}
		all = append(binary.BigEndian.AppendUint16(all, uint16(len(f))), f...)
	}
	_, err := w.Write(all)
	return err
}

func readFrame(r io.Reader, limit uint16) ([]byte, error) {
	var size [2]byte
	if _, err := io.ReadFull(r, size[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint16(size[:])
	if n > limit {
		return nil, fmt.Errorf("a message of %d bytes, the limit is %d", n, limit)
	}
	body := make([]byte, n)
	_, err := io.ReadFull(r, body)
	return body, err
}
