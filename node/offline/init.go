package offline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/fallback/share"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/trees/content"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// Made describes the node that Init, Join or RestoreCluster has made.
type Made struct {
	Cluster string         `json:"cluster"`
	Name    string         `json:"name"`
	Node    cluster.NodeID `json:"node"`
	Address string         `json:"address"` // what other nodes dial
	Guessed bool           `json:"address_guessed"`
	Created []string       `json:"created"` // directories that did not exist
	// Follower is set if the node takes no part in Raft.
	Follower bool `json:"follower,omitempty"`
	// Rules are the rules that a joiner adopted for its trees.
	Rules []TreeRules `json:"rules,omitempty"`
	// Found are the trees that the settings of a joiner did not name.
	Found []FoundTree `json:"found_trees,omitempty"`
	// Without has the trees of the cluster that a joiner does not get. It is empty for a witness.
	Without []string `json:"without_trees,omitempty"`
	// Replaced is the silent member whose place a joiner has taken.
	Replaced cluster.NodeID `json:"replaced,omitempty"`
	// NewCA is set if a restored cluster has got a new CA, because that of the backup had expired.
	NewCA bool `json:"new_ca,omitempty"`

	wasOutside bool               // see datadir.NodeFile.WasOutside
	lostTrees  []datadir.TreeFile // those of the former node that the cluster lacks
}

// Init makes a new cluster with its first node in cfg.DataDir. It writes node.json last. So
// after an interruption, the next call starts from the beginning.
func Init(ctx context.Context, cfg config.Config) (made Made, err error) {
	return InitWithSecret(ctx, cfg, transport.Secret{})
}

// InitWithSecret is Init for a cluster that accepts a join secret from its first moment. The
// secret may be the zero value.
func InitWithSecret(_ context.Context, cfg config.Config, secret transport.Secret) (made Made, err error) {
	d := datadir.Dir(cfg.DataDir)
	lock, err := d.Claim(cfg, false)
	if err != nil {
		return made, err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	places, err := datadir.CheckOverlap(cfg)
	if err != nil {
		return made, err
	}
	missing, clusters, err := datadir.CheckRoots(cfg)
	if err != nil {
		return made, err
	}
	if len(clusters) > 0 {
		return made, fmt.Errorf("a tree's directory belongs to cluster %s already: to add this node to it use `gatesync up ADDRESS`; "+
			"to begin a new cluster delete the data directory of its old node, and the .gatesync directory in the tree if there is one", clusters[0])
	}
	if err := prepareShare(cfg, places); err != nil {
		return made, err
	}
	addr, guessed, err := datadir.OwnAddress(cfg, "")
	if err != nil {
		return made, err
	}
	made = Made{Cluster: cluster.NewClusterID(), Name: cfg.Name, Node: cluster.NewNodeID(), Address: addr, Guessed: guessed, Created: missing}

	caPEM, caKey, err := makeIdentity(cfg, made)
	if err != nil {
		return made, err
	}
	store, err := storeID(cfg)
	if err != nil {
		return made, err
	}
	if err := os.RemoveAll(d.Raft()); err != nil { // of an interrupted init
		return made, err
	}
	more, err := secretCommands(secret, made.Cluster)
	if err != nil {
		return made, err
	}
	err = raftstore.BootstrapWith(raftstore.Config{Dir: d.Raft(), ID: made.Node},
		&pb.InitCluster{ClusterId: made.Cluster, CaCertPem: caPEM, CaKeyPem: caKey},
		cluster.Member{
			ID: made.Node, Name: cfg.Name, Address: addr, Store: store, Role: cluster.Voter,
			Joined: time.Now().UnixNano(), Epoch: 1, Format: machine.MaxFormat,
		}, more)
	if err != nil {
		return made, fmt.Errorf("begin the cluster's log: %w", err)
	}
	file := datadir.NodeFile{Node: made.Node, Name: cfg.Name, Cluster: made.Cluster, Address: addr, Epoch: 1, HasLog: true, Store: store}
	if file.FirstCA, err = transport.Fingerprint(caPEM); err != nil {
		return made, err
	}
	for _, t := range cfg.Trees {
		file.Trees = append(file.Trees, datadir.TreeFile{Name: t.Name, ID: cluster.NewTreeID(), Generation: 1, Made: true, New: true})
	}
	return made, finish(d, cfg, missing, file)
}

// makeIdentity makes the cluster's CA and this node's certificate. With certificates of an
// own PKI, it only reads them, and the CA's key stays with the operator.
func makeIdentity(cfg config.Config, made Made) (caPEM, caKey []byte, err error) {
	if cfg.TLS.Own() {
		id, err := transport.LoadIdentity(datadir.IdentityFiles(cfg))
		if err != nil {
			return nil, nil, fmt.Errorf("certificates of your own PKI: %w", err)
		}
		return id.IssuerPEM(), nil, nil
	}
	if caPEM, caKey, err = transport.NewCA(made.Cluster); err != nil {
		return nil, nil, err
	}
	return caPEM, caKey, issueIdentity(cfg, made, caPEM, caKey)
}

// issueIdentity writes a new key and its certificate for this node.
func issueIdentity(cfg config.Config, made Made, caPEM, caKey []byte) error {
	ca := transport.CA{ClusterID: made.Cluster, Cert: caPEM, Key: caKey, Life: cfg.TLS.Lifetime.Std()}
	cert, key, err := ca.Issue(made.Node, cfg.Name, time.Now())
	if err != nil {
		return err
	}
	return transport.WriteIdentity(datadir.IdentityFiles(cfg), caPEM, cert, key)
}

// storeID makes the blob store and returns its id.
func storeID(cfg config.Config) (string, error) {
	s, err := content.OpenBlobs(datadir.Dir(cfg.DataDir), cfg, nil)
	if err != nil {
		return "", err
	}
	return s.ID(), s.Close()
}

// finish writes the settings and the trees' directories. It writes node.json last, because
// that file makes the directory a node.
func finish(d datadir.Dir, cfg config.Config, missing []string, file datadir.NodeFile) error {
	if err := os.MkdirAll(d.Path("trees"), 0o700); err != nil {
		return err
	}
	if err := datadir.MakeRoots(missing); err != nil {
		return err
	}
	if err := writeSettings(cfg); err != nil {
		return err
	}
	file.GatewayRole = cmp.Or(cfg.GatewayRole, config.WSO2Manager)
	return d.WriteNode(file)
}

// writeSettings writes gatesync.yaml. It leaves an existing file alone if it has the same
// text.
func writeSettings(cfg config.Config) error {
	err := cfg.Write()
	if !errors.Is(err, fs.ErrExist) {
		return err
	}
	want, err := cfg.Text()
	if err != nil {
		return err
	}
	have, err := smallfile.Read(config.Path(cfg.DataDir), smallfile.Settings)
	if err != nil {
		return err
	}
	if string(have) != string(want) {
		return fmt.Errorf("%s exists already and differs from the flags: move it away, then copy the settings that you need from it",
			config.Path(cfg.DataDir))
	}
	return nil
}

// prepareShare makes sure, before a node is made, that its share can be used.
// Later a share may be gone at any time.
func prepareShare(cfg config.Config, a *datadir.OverlapGuard) error {
	if cfg.Share == "" {
		return nil
	}
	return share.Prepare(cfg.Share, func(real string) error { return a.CheckShare(cfg.Share, real) })
}
