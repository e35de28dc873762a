package node

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/pulse"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// gatewayOf returns the kind of gateway that the cluster has recorded for a tree, or "".
func (n *storage) gatewayOf(tree string) string {
	if kind := rules.Of(n.settings.now.Load().rules, tree).Value(rules.Gateway); kinds.IsKind(kind) {
		return kind
	}
	return ""
}

// gatewayRecorded reports whether a tree has such a record, or an operator has removed it.
func (n *storage) gatewayRecorded(tree string) bool {
	return n.gatewayOf(tree) != "" || slices.ContainsFunc(n.log.RuleChanges(), func(c *pb.RuleChange) bool {
		return c.GetPut().GetTree() == tree && rules.FromProto(c.GetBefore())[rules.Gateway] != nil
	})
}

// recordGateways records the kinds of this node's gateways until ctx ends. It leaves out trees without
// the settings of a new set-up, so that an upgrade changes no rule.
func (n *replication) recordGateways(ctx context.Context) error {
	changed := await.NewSignal()
	n.settings.follow(func(config.Config) { changed.Send() })
	for {
		pulse.Idle(ctx)
		var retry <-chan time.Time
		opened := n.trees.Changed()
		for _, t := range n.settings.now.Load().effective.Trees {
			kind := kinds.Of(t)
			if n.opts.Visit || kind == "" || t.Hooks.HealthEvery == 0 && !t.Rollout.AuthorFirst || n.gatewayRecorded(t.Name) {
				continue
			}
			if err := n.recordGateway(ctx, t.Name, kind); err != nil {
				n.logger.Debug("cannot record the kind of gateway yet", "tree", t.Name, "err", err)
				retry = time.After(rulesRetryInterval)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-opened:
		case <-changed:
		case <-retry:
		}
	}
}

func (n *replication) recordGateway(ctx context.Context, tree, kind string) error {
	if _, open := trees.Find(n.trees.All(), tree); !open || !n.members.LogRead() {
		return errors.New("the tree cannot have rules yet")
	}
	present := rules.Find(n.log.Rules().GetTrees(), tree)
	set := rules.FromProto(present.GetRules())
	if set[rules.Gateway] != nil {
		return nil
	}
	set[rules.Gateway] = []string{kind}
	return n.supervisors.PutRules(ctx, tree, set, present)
}

// addSetupStatus adds to a status what the settings lack, and why the last reload was refused.
func (n *storage) addSetupStatus(s *status.Status) {
	if why := n.settings.refused.Load(); why != nil {
		s.SettingsRefused = *why
	}
	for _, own := range n.settings.current().Trees {
		for i, t := range s.Trees {
			if t.Name == own.Name && !kinds.HasHooks(own) {
				s.Trees[i].LacksHooksFor = n.gatewayOf(t.Name)
			}
		}
	}
}
