package target

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
)

// A session sends frames in both directions. A frame is its kind (1 byte), the length
// of its payload (4 bytes, big endian), and the payload.
const (
	frameHeartbeat byte = iota // says that this end is alive; a payload is a note, which older versions skip
	frameHello                 // PushHello
	frameWelcome               // PushWelcome
	frameRefused               // PushRefused
	frameTree                  // PushTree
	frameHave                  // PushHave
	frameWants                 // PushWants
	frameNeed                  // PushNeed
	frameContent               // PushContent
	frameData                  // a piece of streamed content
	frameEnd                   // PushEnd
	frameVoid                  // PushVoid
	frameProgress              // PushProgress
	frameReport                // PushReport
	frameBye                   // no payload; all trees are done
	frameLast
)

const (
	// maxFrame bounds the payload of a frame.
	maxFrame = 2 << 20
	// pieceSize is how much of a long list or of content goes into one frame.
	pieceSize = 256 << 10
	// Each end sends at least a heartbeat every heartbeatEvery. After silentFor without
	// a byte, the other end counts as gone.
	heartbeatEvery = 5 * time.Second
	silentFor      = 30 * time.Second
)

var (
	// ErrProtocol: the other end does not keep the protocol.
	ErrProtocol = errors.New("the other end does not speak this protocol")
	// errSilent: the other end counts as gone.
	errSilent = fmt.Errorf("nothing was heard of the other end for %s", silentFor)
)

// magic is the first thing that a target sends. It marks the end of what a login shell
// may have printed before.
const magic = "\x00gatesync push\x00"

// link is one end of the stream of a session. One goroutine reads; several may send.
type link struct {
	conn  io.ReadWriteCloser
	inbox *inbox
	r     *bufio.Reader // of inbox
	frame []byte        // the last one that was read

	mu   sync.Mutex // guards w
	w    *bufio.Writer
	sent bool // since the last heartbeat

	note       atomic.Pointer[[]byte] // the last one of the other end
	in, out    atomic.Int64           // bytes
	cause      atomic.Pointer[error]  // why this end has closed the link
	stop       chan struct{}
	heartbeats sync.WaitGroup
}

func newLink(conn io.ReadWriteCloser, limit int64) *link {
	l := &link{conn: conn, stop: make(chan struct{})}
	l.inbox = newInbox(conn, func(n int) { l.in.Add(int64(n)) }, func() { l.abort(errSilent) })
	l.r = bufio.NewReader(l.inbox)
	var w io.Writer = countedWriter{conn, &l.out}
	if limit > 0 {
		w = newLimiter(w, limit)
	}
	l.w = bufio.NewWriterSize(w, 64<<10)
	l.heartbeats.Go(l.sendHeartbeats)
	return l
}

// abort closes the stream. Reads and writes fail with err.
func (l *link) abort(err error) {
	l.cause.CompareAndSwap(nil, &err)
	_ = l.conn.Close()
}

// close ends the link and waits for its goroutines.
func (l *link) close() {
	close(l.stop)
	_ = l.conn.Close()
	l.inbox.close()
	l.heartbeats.Wait()
}

// explain returns the reason why an operation of the stream has failed.
func (l *link) explain(err error) error {
	if c := l.cause.Load(); c != nil {
		return *c
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("the connection was cut: %w", io.ErrUnexpectedEOF)
	}
	return err
}

// sendHeartbeats tells the other end regularly that this one is alive.
func (l *link) sendHeartbeats() {
	t := time.NewTicker(heartbeatEvery)
	defer t.Stop()
	for {
		select {
		case <-l.stop:
			return
		case <-t.C:
		}
		l.mu.Lock()
		var err error
		if !l.sent {
			_, err = l.w.Write([]byte{frameHeartbeat, 0, 0, 0, 0})
		}
		l.sent = false
		err = errors.Join(err, l.w.Flush())
		l.mu.Unlock()
		if err != nil {
			return // reading fails, too
		}
	}
}

// write queues a frame. It is sent by flush or by the next send.
func (l *link) write(kind byte, payload []byte) error {
	if len(payload) > maxFrame {
		return fmt.Errorf("a frame of %d bytes exceeds the limit of %d", len(payload), maxFrame)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent = true
	head := binary.BigEndian.AppendUint32([]byte{kind}, uint32(len(payload)))
	if _, err := l.w.Write(head); err != nil {
		return l.explain(err)
	}
	if _, err := l.w.Write(payload); err != nil {
		return l.explain(err)
	}
	return nil
}

func (l *link) writeMsg(kind byte, m proto.Message) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return l.write(kind, b)
}

// send sends a message at once.
func (l *link) send(kind byte, m proto.Message) error {
	if err := l.writeMsg(kind, m); err != nil {
		return err
	}
	return l.flush()
}

func (l *link) flush() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err := l.w.Flush(); err != nil {
		return l.explain(err)
	}
	return nil
}

// next reads a frame. The payload is valid until the next call.
func (l *link) next() (kind byte, payload []byte, err error) {
	for {
		var head [5]byte
		if _, err := io.ReadFull(l.r, head[:]); err != nil {
			return 0, nil, l.explain(err)
		}
		n := binary.BigEndian.Uint32(head[1:])
		if head[0] >= frameLast || n > maxFrame {
			return 0, nil, fmt.Errorf("%w: a frame of kind %d with %d bytes", ErrProtocol, head[0], n)
		}
		l.frame = slices.Grow(l.frame[:0], int(n))
		payload = l.frame[:n]
		if _, err := io.ReadFull(l.r, payload); err != nil {
			return 0, nil, l.explain(err)
		}
		if head[0] != frameHeartbeat {
			return head[0], payload, nil
		}
		if note := bytes.Clone(payload); n > 0 {
			l.note.Store(&note)
		}
	}
}

// expect reads a frame of one kind. It returns a refusal as a *RefusedError.
func (l *link) expect(kind byte, m proto.Message) error {
	got, payload, err := l.next()
	if err != nil {
		return err
	}
	if err := refusal(got, payload); err != nil {
		return err
	}
	if got != kind {
		return fmt.Errorf("%w: a frame of kind %d where %d was expected", ErrProtocol, got, kind)
	}
	return parse(payload, m)
}

func parse(payload []byte, m proto.Message) error {
	if err := proto.Unmarshal(payload, m); err != nil {
		return fmt.Errorf("%w: %w", ErrProtocol, err)
	}
	return nil
}

// countedWriter counts the bytes on the wire.
type countedWriter struct {
	io.Writer
	n *atomic.Int64
}

func (c countedWriter) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.n.Add(int64(n))
	return n, err
}

// limiter limits the bytes in a second, spread evenly over tenths of seconds.
type limiter struct {
	w    io.Writer
	rate int64
	next time.Time // when the next byte may be sent
}

func newLimiter(w io.Writer, rate int64) *limiter {
	return &limiter{w: w, rate: max(rate, 1024)}
}

func (l *limiter) Write(b []byte) (n int, err error) {
	for len(b) > 0 && err == nil {
		piece := b[:min(int64(len(b)), max(l.rate/10, 512))]
		now := time.Now()
		if wait := l.next.Sub(now); wait > 0 {
			time.Sleep(wait)
		} else {
			l.next = now
		}
		l.next = l.next.Add(time.Duration(int64(len(piece)) * int64(time.Second) / l.rate))
		var m int
		m, err = l.w.Write(piece)
		n, b = n+m, b[m:]
	}
	return n, err
}
