package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/syncer"
	"github.com/gatesync/gatesync/transport"
)

// peer is a TLS port with a blob store behind it.
type peer struct {
	id      cluster.NodeID
	port    *transport.Server
	blobs   *blob.Store
	content *fallback.Push
}

// Conn implements fallback.Peers.
func (p *peer) Conn(ctx context.Context, id cluster.NodeID) (grpc.ClientConnInterface, error) {
	return p.port.Dial(ctx, id)
}

// Spread implements syncer.Carrier for a log whose only voter is this peer.
func (p *peer) Spread(context.Context, []manifest.BlobRef, manifest.Bases) ([]manifest.Receipt, error) {
	return []manifest.Receipt{{Node: string(p.id), Store: p.blobs.ID()}}, p.blobs.Flush()
}

// Fetch implements syncer.Carrier.
func (p *peer) Fetch(ctx context.Context, blobs []manifest.BlobRef, bases manifest.Bases, done func(manifest.Digest, error)) error {
	return p.content.Fetch(ctx, blobs, bases, nil, done)
}

// startPeer adds the address of the new peer to addresses.
func startPeer(ctx context.Context, dir string, ca transport.CA, addresses map[cluster.NodeID]string) (p *peer, stop func()) {
	p = &peer{id: cluster.NewNodeID()}
	dir = filepath.Join(dir, string(p.id))
	files := transport.FilesIn(filepath.Join(dir, "tls"))
	cert, key, err := ca.Issue(p.id, "peer", time.Now())
	check(err)
	check(transport.WriteIdentity(files, ca.Cert, cert, key))

	p.port = must(transport.Listen(transport.Config{
		Listen: "127.0.0.1:0", Identity: must(transport.LoadIdentity(files)), ClusterID: ca.ClusterID, Self: p.id,
		Resolve: func(id cluster.NodeID) (string, bool) { return addresses[id], addresses[id] != "" },
	}))
	addresses[p.id] = p.port.Addr().String()
	p.blobs = must(blob.Open(filepath.Join(dir, "blobs"), blob.Options{}))
	p.content = fallback.NewPush(p.id, fallback.StoreOf(p.blobs), p, nil)
	p.content.Register(p.port.GRPC())

	stopPort := background(ctx, p.port.Run)
	return p, func() {
		check(p.content.Close())
		stopPort()
		check(p.blobs.Close())
	}
}

// useLayers moves a blob between two peers, and commits it to a log.
func useLayers(ctx context.Context, dir string) {
	ca := transport.CA{ClusterID: cluster.NewClusterID()}
	var err error
	ca.Cert, ca.Key, err = transport.NewCA(ca.ClusterID)
	check(err)
	addresses := map[cluster.NodeID]string{}
	author, stopAuthor := startPeer(ctx, dir, ca, addresses)
	defer stopAuthor()
	voter, stopVoter := startPeer(ctx, dir, ca, addresses)
	defer stopVoter()

	ref := must(author.blobs.PutBytes([]byte(firstVersion)))
	onBoth := func(receipts []manifest.Receipt) bool { return len(receipts) == 2 }
	receipts := must(author.content.Spread(ctx, []manifest.BlobRef{ref}, nil, []cluster.NodeID{voter.id}, onBoth))
	arrived := must(voter.blobs.Open(ref.Digest))
	fmt.Printf("content: %s", must(io.ReadAll(arrived)))
	check(arrived.Close())

	log := openLog(ctx, filepath.Join(dir, "log"), ca, voter)
	defer func() { check(log.Close()) }()
	changes := []manifest.Change{{Path: file, New: entryOf(firstVersion)}}
	result := must(log.Propose(ctx, manifest.Changeset{Tree: tree, Mode: manifest.Atomic, Changes: changes, Receipts: receipts}))
	fmt.Println("log: revision", result.Revision)

	configureSyncer(log, voter, dir)
}

func openLog(ctx context.Context, dir string, ca transport.CA, voter *peer) *raftstore.Store {
	cfg := raftstore.Config{Dir: dir, ID: voter.id, Stream: voter.port.Raft()}
	member := cluster.Member{ID: voter.id, Name: "voter", Address: voter.port.Addr().String(), Store: voter.blobs.ID(), Role: cluster.Voter}
	check(raftstore.Bootstrap(cfg, &pb.InitCluster{ClusterId: ca.ClusterID}, member))

	log := must(raftstore.Open(cfg))
	add := &pb.PutTree{Name: tree, Id: cluster.NewTreeID(), Generation: 1}
	must(log.Do(ctx, &pb.Command{Do: &pb.Command_PutTree{PutTree: add}}))
	return log
}

// configureSyncer puts the layers below a syncer, which is only compiled. To run one, a program of 1.5.0
// has to open the directory with a package that the page does not name.
func configureSyncer(log *raftstore.Store, p *peer, dir string) func() {
	cfg := syncer.Config{Self: string(p.id), Log: log, Carrier: p}
	cfg.Tree, cfg.Blobs, cfg.Records = tree, p.blobs, filepath.Join(dir, "records")
	return func() {
		s := must(syncer.Open(cfg))
		stop := background(context.Background(), s.Run)
		check(s.Settle(context.Background()))
		stop()
		check(s.Close())
	}
}
