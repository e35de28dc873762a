package node

import (
	"cmp"
	"context"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/notify"
	"github.com/gatesync/gatesync/internal/report/public"
	"github.com/gatesync/gatesync/node/status"
)

// wireNotifier builds the notifier. A node without a receiver has one too, because the sender polls every member.
func (n *servers) wireNotifier() {
	n.notifier = notify.New(notify.Config{
		Self: n.file.Node, File: n.dir.Path("notified.json"), View: n.notifyView, Alive: n.peers.Alive,
		Poll: notify.PollOver(n.server), Logger: n.logger, Host: n.opts.Host,
		Settings: func() notify.Settings {
			c := n.settings.current()
			return notify.Settings{Receiver: c.Notify, After: cmp.Or(c.NotifyAfter, config.Default().NotifyAfter).Std()}
		},
	})
	n.report.NotifyFailure = n.notifier.Failure
	n.report.AddPart(func(s *status.Status) { s.NotifyFailure = n.notifier.Failure() })
	n.notifier.ServeMembers(n.server.GRPC())
}

func (n *servers) notifyView(ctx context.Context) notify.View {
	s := public.Status(n.report.Diagnosed(ctx), time.Now())
	v := notify.View{Cluster: s.Cluster, Name: s.Node.Name, Removed: s.Node.Role == diagnosis.RoleRemoved, Findings: s.Findings}
	for _, m := range s.Members {
		if m.ID != s.Node.ID {
			v.Others = append(v.Others, notify.Member{ID: cluster.NodeID(m.ID), Name: m.Name, Alive: m.Alive})
		}
	}
	return v
}
