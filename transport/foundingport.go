package transport

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/transport/connset"
	"github.com/gatesync/gatesync/transport/stall"
)

// protoFounding is the protocol between nodes that belong to no cluster yet: one question and one answer.
const protoFounding = "gatesync-standby/1"

const (
	standbyTimeout     = 3 * time.Second // for each step of an exchange
	maxFoundingMessage = 4096
	maxFoundingConns   = 128
)

// ErrOtherSecret means that a node without a cluster has not proved the caller's secret.
var ErrOtherSecret = errors.New("it was started with another secret")

// StandbyKey derives the key by which nodes without a cluster recognise each other. It takes a
// fraction of a second. Without a secret the key is empty.
func (s Secret) StandbyKey() ([]byte, error) {
	if s.IsZero() {
		return nil, nil
	}
	_, v, err := s.derive("standby") // no cluster has this id
	return v.MemberKey, err
}

// StandbyConfig holds the settings of a FoundingPort. The functions may be called concurrently.
type StandbyConfig struct {
	Listen string
	Key    []byte                       // both ends prove that they have it; it may be empty
	Answer func(question []byte) []byte // is called only for callers with the key
	Called func(host string)            // is called when a member of some cluster tries to connect
	// AddressKey is a second key, whose holder only learns that this node has the address. It may be empty.
	AddressKey string
	// Host is the machine; the zero value is the real one.
	Host platform.Host
}

// FoundingPort is the port of a node that belongs to no cluster yet. To members and joiners it looks
// like a node that is down.
type FoundingPort struct {
	cfg      StandbyConfig
	listener net.Listener
	cert     tls.Certificate
}

// ListenStandby opens the port. The caller must call Run, which closes it.
func ListenStandby(cfg StandbyConfig) (*FoundingPort, error) {
	certPEM, keyPEM, err := NewCA("none") // TLS needs a certificate, but only the key of cfg is a proof
	if err != nil {
		return nil, err
	}
	cert, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, err
	}
	l, err := cfg.Host.Listen("tcp", cfg.Listen)
	if err != nil {
		return nil, config.ListenError("--listen", cfg.Listen, err)
	}
	return &FoundingPort{cfg: cfg, listener: l, cert: cert}, nil
}

// Run answers until ctx ends. It returns when the port and all connections are closed.
func (s *FoundingPort) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		<-ctx.Done()
		_ = s.listener.Close()
	})
	open := &connset.Set{Max: maxFoundingConns}
	pause := func(error) time.Duration { return 100 * time.Millisecond }
	_ = open.Accept(ctx, s.listener, pause, func(raw net.Conn) { // only the end of ctx closes the listener
		wg.Go(func() {
			defer open.Remove(raw)
			defer raw.Close()
			ctx, cancel := context.WithTimeout(ctx, defaultHandshakeTimeout)
			defer cancel()
			defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
			_ = s.serve(ctx, raw) // the caller reports a failure
		})
	})
}

func (s *FoundingPort) serve(ctx context.Context, raw net.Conn) error {
	conf := &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{s.cert}, NextProtos: []string{protoFounding},
		SessionTicketsDisabled: true,
	}
	conf.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if slices.Contains(hello.SupportedProtos, protoFounding) {
			return nil, nil // conf
		}
		if slices.Contains(hello.SupportedProtos, protoGRPC) || slices.Contains(hello.SupportedProtos, protoRaft) {
			s.cfg.Called(connset.HostOf(raw))
		}
		// A TLS alert would tell the caller that the address is wrong.
		return nil, errors.Join(net.ErrClosed, raw.Close())
	}
	c := tls.Server(raw, conf)
	if err := c.HandshakeContext(ctx); err != nil {
		return err
	}
	m, err := readFoundingMessage(c)
	if err != nil {
		return err
	}
	if key := []byte(s.cfg.AddressKey); len(key) > 0 && m.verify(c, key, "question") == nil {
		return writeProven(c, key, "answer", nil)
	}
	err = m.verify(c, s.cfg.Key, "question")
	if errors.Is(err, ErrOtherSecret) {
		return json.NewEncoder(c).Encode(provenMessage{})
	}
	if err != nil {
		return err
	}
	return writeProven(c, s.cfg.Key, "answer", s.cfg.Answer(m.Body))
}

// AskStandby finds out what runs at an address. A member of any cluster and version sets member. A
// node without a cluster answers the question, if it has the same key.
func AskStandby(ctx context.Context, addr string, key, question []byte) (answer []byte, member bool, err error) {
	ctx, cancel := stall.WithTimeout(ctx, standbyTimeout)
	defer cancel()
	raw, err := connect(ctx, addr)
	if err != nil {
		return nil, false, &UnreachableError{Addr: addr, Err: plain(err)}
	}
	defer raw.Close()
	defer context.AfterFunc(ctx, func() { _ = raw.Close() })()
	stall.Progress(ctx)
	conf := clientConfig(protoFounding)
	conf.NextProtos = append(conf.NextProtos, protoJoin)
	c := tls.Client(raw, conf)
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, false, handshakeError(addr, "", err)
	}
	stall.Progress(ctx)
	switch c.ConnectionState().NegotiatedProtocol {
	case protoJoin:
		_, _ = readGreeting(c) // so that the member finishes its handshake, and logs no failure
		return nil, true, nil
	case protoFounding:
	default:
		return nil, false, &NotGatesyncError{Addr: addr, Err: errors.New("it speaks TLS, but not our protocol")}
	}
	var m provenMessage
	if err = writeProven(c, key, "question", question); err == nil {
		m, err = readFoundingMessage(c)
	}
	if err == nil {
		err = m.verify(c, key, "answer")
	}
	if err != nil {
		return nil, false, fmt.Errorf("%s: %w", addr, plain(err))
	}
	return m.Body, false, nil
}

// provenMessage is a message with a MAC that is valid for one direction of one TLS connection.
type provenMessage struct {
	Body []byte `json:"body"`
	MAC  []byte `json:"mac"`
}

func standbyMAC(c *tls.Conn, key []byte, direction string, body []byte) ([]byte, error) {
	state := c.ConnectionState()
	binding, err := state.ExportKeyingMaterial("EXPORTER-gatesync-standby", []byte(direction), sha256.Size)
	if err != nil {
		return nil, err
	}
	return mac(key, binding, body), nil
}

func writeProven(c *tls.Conn, key []byte, direction string, body []byte) error {
	sum, err := standbyMAC(c, key, direction, body)
	if err != nil {
		return err
	}
	return json.NewEncoder(c).Encode(provenMessage{Body: body, MAC: sum})
}

func readFoundingMessage(c *tls.Conn) (m provenMessage, err error) {
	err = json.NewDecoder(io.LimitReader(c, maxFoundingMessage)).Decode(&m)
	return m, err
}

func (m provenMessage) verify(c *tls.Conn, key []byte, direction string) error {
	want, err := standbyMAC(c, key, direction, m.Body)
	if err == nil && !hmac.Equal(m.MAC, want) {
		return ErrOtherSecret
	}
	return err
}
