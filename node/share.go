package node

import (
	"errors"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback/share"
)

// useShare has content go over the share of this node, where there is one.
func (n *storage) useShare() {
	if n.cfg.Share == "" {
		return
	}
	n.share = share.New(share.Config{
		Path: n.cfg.Share, Cluster: n.file.Cluster, Self: n.file.Node, Logger: n.logger,
		MemberNonces: func() map[cluster.NodeID]string { return n.own.ShareNonces() },
		CheckApart:   func(real string) error { return n.apart.CheckShare(n.cfg.Share, real) },
	})
	n.push.UseShare(n.share)
}

// closeCarrier ends the transfers and closes the share.
func (n *storage) closeCarrier() error {
	err := n.push.Close()
	if n.share != nil {
		err = errors.Join(err, n.share.Close())
	}
	return err
}
