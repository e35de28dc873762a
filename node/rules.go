package node

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rules"
	"github.com/gatesync/gatesync/node/api"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/pulse"
)

// rulesRetryInterval is how often the rules are compared while the log is unread or a tree does not follow them.
const rulesRetryInterval = time.Second

// clusterRules are the cluster's rules that this node follows.
type clusterRules struct {
	current atomic.Pointer[pb.ClusterRules] // nil: none

	mu        sync.Mutex // held while the rules change
	unapplied bool       // a tree may still run with earlier rules
}

// effective returns the settings with which the trees run, for the settings of this node.
func (n *Node) effective(cfg config.Config) config.Config {
	return rules.Effective(cfg, n.rules.current.Load())
}

// openRules reads the rules with which the trees start. The log may be older than the saved copy, or empty.
func (n *Node) openRules() {
	saved, err := n.dir.ReadRules(n.file.Cluster)
	if err != nil {
		n.logger.Warn("cannot read the copy of the cluster's rules; using those of the log", "err", err)
	}
	n.rules.current.Store(saved)
	n.takeRules(false)
}

// takeRules takes the rules of the log if they are newer, and reports whether it did. A log that is
// read counts even with older rules, because a recovered cluster may have lost the newest.
func (n *Node) takeRules(logRead bool) bool {
	logged, current := n.log.Rules(), n.rules.current.Load()
	if !logRead && logged.GetVersion() <= current.GetVersion() || proto.Equal(logged, current) {
		return false
	}
	if err := n.dir.WriteRules(n.file.Cluster, logged); err != nil {
		n.logger.Warn("cannot save a copy of the cluster's rules", "err", err)
	}
	n.rules.current.Store(logged)
	n.logger.Info("the cluster's rules have changed", "version", logged.GetVersion())
	return true
}

// applyRules makes the trees run with the rules of the log, and returns those. Safe for concurrent use.
func (n *Node) applyRules(ctx context.Context) (_ *pb.ClusterRules, err error) {
	n.rules.mu.Lock()
	defer n.rules.mu.Unlock()
	if n.takeRules(n.members.LogRead()) || n.rules.unapplied {
		err = n.applyTrees(ctx)
		n.rules.unapplied = err != nil
	}
	return n.rules.current.Load(), err
}

// followRules applies each change of the cluster's rules until ctx ends.
func (n *Node) followRules(ctx context.Context) error {
	changed, stop := n.clusterLog().Watch()
	defer stop()
	for {
		pulse.Busy(ctx, pulse.Short)
		var retry <-chan time.Time
		read := n.members.LogRead() // Watch does not report when this changes
		if _, err := n.applyRules(ctx); err != nil || !read {
			retry = time.After(rulesRetryInterval) // the opener has logged the error
		}
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-changed:
		case <-retry:
		}
	}
}

// joinerRules returns the rules that a joiner copies into its settings.
func (n *Node) joinerRules() []*pb.TreeRules {
	common, cfg := n.report.CommonRules(), n.settings.current()
	for i, r := range common {
		var own rules.Set
		for _, t := range cfg.Trees {
			if t.Name == r.GetTree() {
				own = rules.Own(cfg.Guard, t)
			}
		}
		common[i] = rules.ForJoiner(r, rules.Of(n.log.Rules(), r.GetTree()), own, n.log.RuleChanges())
	}
	return common
}

func (n *Node) rulesService() *api.Rules {
	return &api.Rules{Log: n.log, Trees: n.trees, Movers: n.movers(), Settings: n.settings.current, Apply: n.applyRules}
}
