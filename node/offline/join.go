package offline

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/members/peers"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// JoinOptions say how a node joins.
type JoinOptions struct {
	Via   string // host:port of any member
	Token string
	// Secret is the cluster's join secret, which takes the place of Token.
	Secret transport.Secret
	Adopt  bool // add files that exist only in this node's trees to the cluster
	// Again replaces a node in the data directory that cannot continue. The new node has the
	// same settings, trees and content.
	Again bool
	// KeepMember, with Again, refuses the join while the cluster lists the present node. Without
	// it, the new node takes the present node's place if that does not answer.
	KeepMember bool
	// Unattended, with Again, means that no person has chosen the cluster, so it must be the
	// present node's.
	Unattended bool
	// Follower makes the new node an observer, even if the cluster lacks voters.
	Follower bool
	// FindTrees adds the trees that the settings lack, with the paths that they have on the member.
	FindTrees bool
	// FindName marks the name in the settings as a default. If a member that answers has that name,
	// a free one is chosen. A node that takes a member's place gets that member's name.
	FindName bool
	// Witness means that the new node has no tree, and must not share a machine with another member.
	Witness bool
	// Equip may complete the settings after FindTrees. It gets the kind of gateway of each tree, and may be nil.
	Equip func(cfg *config.Config, kinds map[string]string)
	// Optional has further trees. The node takes those whose names the cluster has.
	Optional []config.Tree
	// CheckFound may refuse the trees after FindTrees has added some. It may be nil.
	CheckFound func([]config.Tree) error
	Version    string
	Now        func() time.Time // nil: time.Now
}

func (o JoinOptions) now() time.Time {
	if o.Now != nil {
		return o.Now()
	}
	return time.Now()
}

// Join makes a new node in cfg.DataDir a member of an existing cluster.
func Join(ctx context.Context, cfg config.Config, o JoinOptions) (made Made, err error) {
	made, err = joinOnce(ctx, cfg, o)
	if errors.Is(err, cluster.ErrNoQuorum) && !raftstore.Exists(datadir.Dir(cfg.DataDir).Raft()) {
		return joinSurvivor(ctx, cfg, o, err)
	}
	return made, err
}

func joinOnce(ctx context.Context, cfg config.Config, o JoinOptions) (made Made, err error) {
	d := datadir.Dir(cfg.DataDir)
	tok, err := joinToken(ctx, o)
	if err != nil {
		return made, err
	}
	lock, err := d.Claim(cfg, o.Again)
	if err != nil {
		return made, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	givenName := cfg.Name
	cfg, found, err := findSettings(ctx, cfg, tok, o)
	if err != nil {
		return made, err
	}
	places, err := datadir.CheckOverlap(cfg)
	if err != nil {
		return made, err
	}
	missing, clusters, err := datadir.CheckRoots(cfg)
	if err != nil {
		return made, err
	}
	if !o.Again { // which comes back, be its share there or not
		if err := prepareShare(cfg, places); err != nil {
			return made, err
		}
	}
	j, err := beginJoin(d)
	if err != nil {
		return made, err
	}
	req, guessed, err := joinRequest(cfg, tok, j, clusters, o)
	if err != nil {
		return made, err
	}
	if req.Store, err = storeID(cfg); err != nil {
		return made, err
	}
	if o.FindName && !o.Again && !cfg.TLS.Own() { // a certificate of an own PKI has the name
		req.DefaultName = givenName
	}
	describeFormer(req, d, o)
	res, err := askMember[pb.JoinResponse](ctx, o.Via, tok, pb.Join_Join_FullMethodName, req)
	if errors.Is(err, cluster.ErrNotMember) {
		err = fmt.Errorf("this join was begun earlier as %s, and that node was removed meanwhile. That attempt was discarded: "+
			"run the command again, with a new token", j.Node)
		return made, errors.Join(err, d.RemoveJoining())
	}
	if err != nil {
		return made, err
	}
	if req.GetDefaultName() != "" && cluster.IsName(res.GetName()) {
		cfg.Name = res.GetName()
	}
	addr := req.GetAddress()
	made = Made{Cluster: res.GetClusterId(), Name: cfg.Name, Node: j.Node, Address: addr, Guessed: guessed, Created: missing, Follower: res.GetFollower(), Found: found}
	for _, t := range res.GetTrees() {
		if len(cfg.Trees) > 0 && !slices.Contains(req.GetTrees(), t.GetName()) {
			made.Without = append(made.Without, t.GetName())
		}
	}
	if cluster.IsNodeID(res.GetPredecessor()) {
		made.Replaced = cluster.NodeID(res.GetPredecessor())
	}
	if o.Again {
		old, _ := d.ReadNode() // if it is damaged, `gatesync doctor` asks for the role
		cfg.GatewayRole = old.GatewayRole
		if err := retireFormer(d, cfg, old, res, &made, o); err != nil {
			return made, err
		}
	} else {
		cfg, made.Rules = joinerSettings(cfg, res)
		if cfg.Prepared {
			if err := d.WriteSSHTargets(nil); err != nil {
				return made, err
			}
		}
	}
	return made, completeJoin(d, cfg, res, j, made, tok.Fingerprint, o)
}

// beginJoin continues an interrupted join, or begins a new one. If the join already made
// the present node, it was not interrupted, and only its note remains.
func beginJoin(d datadir.Dir) (datadir.Joining, error) {
	var j datadir.Joining
	err := datadir.ReadJSON(d.JoiningPath(), &j)
	if err == nil && len(j.Key) > 0 && !d.HasBeen(j.Node) {
		// Older versions chose the id at random. No member would admit such an id again.
		if id, err := idOfKey(j.Key); err == nil && id == j.Node {
			return j, nil
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, datadir.ErrDamaged) {
		return j, err
	}
	key, err := transport.NewKey()
	if err != nil {
		return j, err
	}
	id, err := idOfKey(key)
	if err != nil {
		return j, err
	}
	j = datadir.Joining{Node: id, Key: key}
	return j, datadir.WriteJSON(d.JoiningPath(), j)
}

func idOfKey(keyPEM []byte) (cluster.NodeID, error) {
	csr, err := transport.NewCSR(keyPEM)
	if err != nil {
		return "", err
	}
	return transport.IDOfKey(csr)
}

// joinRequest makes the request, and reports whether its address is a guess.
func joinRequest(cfg config.Config, tok transport.Token, j datadir.Joining, roots []string, o JoinOptions) (*pb.JoinRequest, bool, error) {
	addr, guessed, err := datadir.AddressToward(cfg, "", "", []string{o.Via})
	if err != nil {
		return nil, false, err
	}
	req := &pb.JoinRequest{
		TokenId: tok.ID, Secret: tok.Secret, NodeId: string(j.Node), Name: cfg.Name, Address: addr,
		ClockNs: o.now().UnixNano(), Version: o.Version, Format: machine.MaxFormat, RootClusters: roots, Follower: o.Follower,
	}
	req.Trees = lists.Map(cfg.Trees, func(t config.Tree) string { return t.Name })
	if cfg.TLS.Own() {
		id, err := transport.LoadIdentity(datadir.IdentityFiles(cfg))
		if err != nil {
			return nil, false, fmt.Errorf("certificates of your own PKI: %w", err)
		}
		if !id.Trusts(tok.Fingerprint) {
			return nil, false, fmt.Errorf("certificates of your own PKI: %s does not contain the CA of this cluster (SHA-256 %.16s…): "+
				"bring certificates of the PKI that its members use", cfg.TLS.CA, tok.Fingerprint)
		}
		return req, guessed, nil
	}
	req.CsrDer, err = transport.NewCSR(j.Key)
	return req, guessed, err
}

// admitTimeout bounds the whole call to the member that admits this node. That member
// gives up the commit after ten seconds.
const admitTimeout = 15 * time.Second

// askMember calls a method of the member at via, with the token in place of a certificate.
func askMember[Response any](ctx context.Context, via string, tok transport.Token, method string, req any) (*Response, error) {
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	conn, err := transport.DialJoin(ctx, via, tok)
	if err != nil {
		return nil, fmt.Errorf("join: %w", err)
	}
	defer conn.Close()
	res := new(Response)
	if err := conn.Invoke(ctx, method, req, res); err != nil {
		return nil, fmt.Errorf("%s did not admit this node: %w", via, err)
	}
	return res, nil
}

// completeJoin stores the cluster's answer. It writes node.json last.
func completeJoin(d datadir.Dir, cfg config.Config, res *pb.JoinResponse, j datadir.Joining, made Made, ca string, o JoinOptions) error {
	if !cfg.TLS.Own() {
		if err := transport.WriteIdentity(datadir.IdentityFiles(cfg), res.GetCaPem(), res.GetCertPem(), j.Key); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(d.Raft()); err != nil { // of an interrupted init
		return err
	}
	if err := os.MkdirAll(d.Raft(), 0o700); err != nil {
		return err
	}
	if err := d.WriteRules(res.GetClusterId(), res.GetClusterRules()); err != nil {
		return err
	}
	peers.OpenBook(d.PeersPath(), slog.New(slog.DiscardHandler)).Learn(peers.FromMessages(res.GetMembers())...)
	file := datadir.NodeFile{Node: j.Node, Name: cfg.Name, Cluster: res.GetClusterId(), Address: made.Address, Epoch: 1, Joiner: true, Adopt: o.Adopt, Incarnation: cluster.Incarnation(res.GetIncarnation()), Follower: res.GetFollower()}
	for _, t := range res.GetTrees() {
		file.Trees = append(file.Trees, datadir.TreeFile{Name: t.GetName(), ID: t.GetId(), Generation: t.GetGeneration()})
	}
	file.Trees = append(file.Trees, made.lostTrees...)
	file.WasOutside = made.wasOutside
	if !o.Again {
		file.FirstCA = ca
	}
	if err := makeJoinerRoots(cfg, made.Created, res); err != nil {
		return err
	}
	if o.Again { // the settings exist already, and a person may have edited them
		file.GatewayRole = cfg.GatewayRole
		if err := d.WriteNode(file); err != nil {
			return err
		}
	} else if err := finish(d, cfg, made.Created, file); err != nil {
		return err
	}
	return d.RemoveJoining()
}
