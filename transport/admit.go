package transport

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/transport/connset"
	"github.com/gatesync/gatesync/transport/linkstate"
)

// incomingConn is a connection after its handshake, with the protocol and the instance that the caller
// has named.
type incomingConn struct {
	*peerConn
	raw   net.Conn
	is    Instance
	proof string

	overrules bool // the caller names this node's incarnation, see Arbiter

	summary []byte // the caller's; nil if it does not compare logs
	logs    exchange
}

// admit does the handshake of one connection and passes the connection to its
// user, all within the timeout.
func (s *Server) admit(raw net.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), s.cfg.HandshakeTimeout)
	defer cancel()
	deadline, _ := ctx.Deadline()
	_ = raw.SetDeadline(deadline)
	in, err := s.shake(ctx, raw)
	if err != nil {
		if !errors.Is(err, io.EOF) { // a probe of the port, or a caller that has given up
			s.refusals.Note(connset.HostOf(raw), "handshake", err)
		}
		_ = raw.Close()
		return
	}
	v, other, err := s.weigh(in)
	if !s.greet(in, v, other, err) {
		return
	}
	_ = raw.SetDeadline(time.Time{})
	if in.protocol == protoJoin {
		s.toJoin.deliver(ctx, in.peerConn)
		return
	}
	in.addTo(&s.live)
	s.measure(in.peerConn)
	s.closeSurplus(in.peer, in.protocol)
	if err := s.stands(in.peerConn); err != nil { // no member any more, and Prune has missed the connection
		s.refusals.Note(string(in.peer), "connection", err)
		_ = in.Close()
		return
	}
	if in.protocol == protoRaft {
		s.raft.deliver(ctx, in.peerConn)
		return
	}
	if s.cfg.Arrived != nil {
		s.cfg.Arrived()
	}
	s.toGRPC.deliver(ctx, in.peerConn)
}

// shake does the handshake.
func (s *Server) shake(ctx context.Context, raw net.Conn) (*incomingConn, error) {
	in := &incomingConn{raw: raw}
	conf := s.serverConfig(in)
	if s.cfg.Compare != nil {
		conf.NextProtos = append([]string{protoGRPC + comparing, protoRaft + comparing}, conf.NextProtos...)
	}
	c := tls.Server(linkstate.Wrap(raw), conf)
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	cs := c.ConnectionState()
	in.peerConn = &peerConn{Conn: c, presented: cs.PeerCertificates, usage: x509.ExtKeyUsageClientAuth}
	switch in.protocol = strings.TrimSuffix(cs.NegotiatedProtocol, comparing); in.protocol {
	case protoJoin, protoGRPC, protoRaft:
	default:
		return nil, errors.New("the caller wants no protocol of ours")
	}
	var err error
	if in.protocol != cs.NegotiatedProtocol {
		in.summary, err = readFrame(c, maxFrame)
	}
	return in, err
}

// weigh decides whether a caller is accepted. other is the run that speaks
// against it, and err says why it is refused.
func (s *Server) weigh(in *incomingConn) (v verdict, other string, err error) {
	if in.protocol == protoJoin {
		if !in.addTo(s.joiners) {
			return verdictBusy, "", nil
		}
		return verdictOK, "", nil
	}
	// The present CAs count, because a caller can make the handshake last as long
	// as it likes.
	m := s.cfg.Identity.now.Load()
	v, err = s.judge(in.peerConn, in.raw.RemoteAddr().String(), m, in.presented)
	if v == verdictOK || v == verdictNotMember && in.peer != "" { // this node's log may have lost the caller's admission
		if err := s.hearLog(in); err != nil {
			return verdictHistory, "", err
		}
	}
	if v != verdictOK {
		return v, "", err
	}
	v, other = s.judgeRun(in, slices.Concat(in.chain[1:], m.roots))
	isDaemon := in.is.Nonce != ""
	if v == verdictOK && isDaemon && s.cfg.Compare != nil && in.summary == nil { // each release since 1.0.0 compares logs
		return verdictTooOld, "", tooOldMember(in.raw.RemoteAddr().String())
	}
	return v, other, nil
}

// greet sends the caller the verdict, and reports whether the connection
// continues.
func (s *Server) greet(in *incomingConn, v verdict, other string, why error) bool {
	g := greeting{Verdict: v, Clock: s.cfg.Now().UnixNano(), Cluster: s.cfg.ClusterID, Node: s.cfg.Self, Instance: s.cfg.Instance, Other: other, Proof: s.cfg.Proof()}
	g.Overrules = overrules(s.cfg.Arbiter)
	if f := s.cfg.Formats; f.Knows > 0 {
		g.Knows, g.Active = f.Knows, f.Active()
	}
	g.Compares = in.logs.Comparison != nil
	err := writeGreeting(in.Conn, g)
	if err == nil && g.Compares {
		cas := slices.Concat(in.chain[1:], s.cfg.Identity.now.Load().roots)
		err = in.logs.serve(in.Conn, s.dialer().proven(in.is, in.proof, cas))
	}
	if err == nil && v == verdictNotMember && in.is.Start > 0 { // commands that run once name no start
		s.dialer().noteOutsider(in.peer, connset.HostOf(in.raw), in.is)
	}
	if err == nil && v == verdictOK {
		return true
	}
	if v != verdictOK {
		s.refusals.Note(cmp.Or(string(in.peer), connset.HostOf(in.raw)), "connection: "+string(v), why)
	}
	_ = in.Conn.Close() // with TLS's farewell, so that the verdict arrives
	_ = in.Close()
	return false
}

// judge identifies the caller, stores its identity in c, and decides whether it is accepted.
func (s *Server) judge(c *peerConn, addr string, m *keyMaterial, presented []*x509.Certificate) (verdict, error) {
	v := verifier{roots: m.roots, clusterID: s.cfg.ClusterID, lookup: s.cfg.Lookup, keyOf: s.cfg.KeyOf}
	id, chain, err := v.identify(addr, presented, x509.ExtKeyUsageClientAuth)
	if err != nil {
		return verdictWrongCluster, err
	}
	c.peer, c.chain = id, chain
	now := s.cfg.Now()
	if err := dates(addr, nameOf(chain[0]), chain, now, time.Time{}); err != nil {
		return verdictClock, err
	}
	if id == "" || !s.cfg.Member(id) {
		return verdictNotMember, cluster.ErrNotMember
	}
	if s.cfg.Postponed != nil && s.cfg.Postponed(id) {
		return verdictBusy, errors.New("this node is starting, and does not know the caller yet")
	}
	c.endWith(chain, now)
	return verdictOK, nil
}

// judgeRun decides whether this run of a member is accepted. cas may have signed its incarnation.
func (s *Server) judgeRun(in *incomingConn, cas []*x509.Certificate) (v verdict, other string) {
	to, is, raw, proof := in.peerConn, in.is, in.raw, in.proof
	ours, theirs := s.cfg.Instance.incarnation(), is.incarnation()
	switch {
	case theirs < ours:
		return verdictOlder, ""
	case theirs > ours:
		if s.cfg.Refused != nil && in.summary == nil {
			s.cfg.Refused(&IncarnationError{
				Addr: raw.RemoteAddr().String(), Node: to.peer, Ours: ours, Theirs: theirs,
				Proven: lifeProven(s.cfg.ClusterID, theirs, proof, cas),
			})
		}
		return verdictNewer, ""
	case s.cfg.Instances == nil:
		return verdictOK, ""
	}
	v, other, release := s.cfg.Instances.admit(to.peer, is, raw)
	to.whenClosed(release)
	return v, other
}

// serverConfig records what the caller says about itself. It asks
// members for a certificate and joiners for none. The certificate is judged after
// the handshake, which has proved that the caller holds its key. So the caller
// can be told why it is refused.
func (s *Server) serverConfig(in *incomingConn) *tls.Config {
	m := s.cfg.Identity.now.Load()
	conf := func(cert tls.Certificate, auth tls.ClientAuthType, protos ...string) *tls.Config {
		return &tls.Config{
			MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{cert}, ClientAuth: auth, NextProtos: protos,
			SessionTicketsDisabled: true, DynamicRecordSizingDisabled: true,
		}
	}
	outer := conf(m.cert, tls.RequireAnyClientCert, protoGRPC, protoRaft)
	outer.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if len(hello.SupportedProtos) == 0 {
			return nil, errors.New("the caller does not say which protocol it wants")
		}
		in.is = parseInstance(hello.SupportedProtos)
		in.proof = parseText(hello.SupportedProtos, proofPrefix, maxProof)
		in.overrules = slices.Contains(hello.SupportedProtos, overruleName(s.cfg.Instance.incarnation()))
		if slices.Contains(hello.SupportedProtos, protoJoin) {
			return conf(m.full, tls.NoClientCert, protoJoin), nil
		}
		return nil, nil // the outer one
	}
	return outer
}
