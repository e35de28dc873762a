package datadir

import (
	"errors"
	"io/fs"
	"os"

	"github.com/gatesync/gatesync/config"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// rulesFile is a copy of the cluster's rules. The trees open with it before the log is read.
type rulesFile struct {
	Cluster string           `json:"cluster"`
	Rules   *pb.ClusterRules `json:"rules"`
}

func (d Dir) rulesPath() string { return d.Path("rules.json") }

// ReadRules returns the rules of a cluster that this node has last seen, or nil.
func (d Dir) ReadRules(cluster string) (*pb.ClusterRules, error) {
	var f rulesFile
	err := ReadJSON(d.rulesPath(), &f)
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return nil, err
	case f.Cluster != cluster:
		return nil, nil
	}
	return f.Rules, nil
}

// WriteRules saves the rules of a cluster. A cluster without rules has no file.
func (d Dir) WriteRules(cluster string, all *pb.ClusterRules) error {
	if all == nil {
		return os.RemoveAll(d.rulesPath())
	}
	return WriteJSON(d.rulesPath(), rulesFile{Cluster: cluster, Rules: all})
}

// WithClusterRules returns the settings with the cluster's rules that this node has last seen, if it can read them.
func WithClusterRules(cfg config.Config) config.Config {
	dir := Dir(cfg.DataDir)
	file, err := dir.ReadNode()
	if err != nil {
		return cfg
	}
	saved, _ := dir.ReadRules(file.Cluster) // the daemon reports a damaged copy
	return rules.Effective(cfg, saved)
}
