package up

import (
	"context"
	"errors"
	"fmt"

	"github.com/gatesync/gatesync/node/datadir"
	"github.com/gatesync/gatesync/transport"
)

// tokenFacts describe the token with which an existing node starts.
type tokenFacts struct {
	trusted      bool // this node trusts the CA of the token
	newList      bool // the node has not been started with one of the listed addresses before
	ownAnswers   bool // a listed address answers as the node's cluster
	otherAnswers bool // a listed address answers as another cluster, with the CA of the token
}

// foreign reports whether the token is of another cluster. The CA alone does not tell, because a
// cluster may have replaced its CA, and clusters may share one.
func (f tokenFacts) foreign() bool {
	if f.trusted {
		return f.otherAnswers && !f.ownAnswers
	}
	return f.otherAnswers || f.newList && !f.ownAnswers
}

// refuseForeignToken returns an error if the token asks for another cluster than the node's.
func refuseForeignToken(ctx context.Context, o Options, former []string) error {
	typed, readErr := o.token()
	tok, parseErr := transport.ParseToken(typed)
	node, nodeErr := datadir.Dir(o.Config.DataDir).ReadNode()
	id, idErr := transport.LoadIdentity(datadir.IdentityFiles(o.Config))
	if typed == "" || errors.Join(readErr, nodeErr, idErr) != nil {
		return nil // the daemon reports what it cannot read
	}
	f := tokenFacts{trusted: id.Trusts(tok.Fingerprint), newList: len(o.Members) > 0 && !overlap(former, o.Members)}
	switch {
	case f.trusted && !(f.newList && o.Config.TLS.Own()):
		return nil
	case parseErr != nil:
		fmt.Fprintf(o.Progress, "warning: this node stays in cluster %s, and does not use the token: %v\n", node.Cluster, parseErr)
		return nil
	}
	for _, address := range o.Members {
		if at, err := transport.ClusterAt(ctx, address); err != nil || at == node.Cluster {
			f.ownAnswers = f.ownAnswers || err == nil
		} else if conn, err := transport.DialJoin(ctx, address, tok); err == nil {
			f.otherAnswers = true
			_ = conn.Close() // nothing was sent
		}
	}
	if f.foreign() {
		return fmt.Errorf("the token is of another cluster: this node belongs to cluster %s, and nothing was changed.\n"+
			"To join the other cluster, stop the daemon, remove %s and the .gatesync directory in each tree, and run this command again. "+
			"The trees keep their files.\nTo stay, omit the token", node.Cluster, o.Config.DataDir)
	}
	if !f.trusted {
		fmt.Fprintf(o.Progress, "warning: the token is of another cluster or of a former CA; this node stays in cluster %s\n", node.Cluster)
	}
	return nil
}
