package up

import (
	"context"
	"errors"
	"fmt"

	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/transport"
)

// tokenFacts describe the token with which an existing node starts.
type tokenFacts struct {
	trusted      bool // this node trusts the CA of the token
	newList      bool // the node has not been started with one of the listed addresses before
	ownAnswers   bool // a listed address answers as the node's cluster
	otherAnswers bool // a listed address answers as another cluster, with the CA of the token
	ownRefuses   bool // a member of the node's cluster lacks the CA of the token
	ownAccepts   bool // a member of the node's cluster has that CA, so this node has missed a rotation
	noFormerCA   bool // the node still trusts its first CA, so it has never started with a token of a former one
}

// foreign reports whether the token is of another cluster. The CA alone does not tell, because a
// cluster may have replaced its CA, and clusters may share one.
func (f tokenFacts) foreign() bool {
	if f.trusted {
		return f.otherAnswers && !f.ownAnswers
	}
	return f.otherAnswers || f.newList && !f.ownAnswers || f.noFormerCA && f.ownRefuses && !f.ownAccepts
}

// ask adds what the node at an address shows. own is the id of this node's cluster.
func (f *tokenFacts) ask(ctx context.Context, address, own string, tok transport.Token) {
	at, err := transport.ClusterAt(ctx, address)
	if err != nil {
		return
	}
	conn, err := transport.DialJoin(ctx, address, tok)
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	if at != own {
		f.otherAnswers = f.otherAnswers || err == nil
		return
	}
	var otherCA *transport.FingerprintError
	f.ownAnswers, f.ownAccepts, f.ownRefuses = true, f.ownAccepts || err == nil, f.ownRefuses || errors.As(err, &otherCA)
}

// readTokenFacts asks the listed addresses about the token, and warns about one that is of no use.
func readTokenFacts(ctx context.Context, o Options, newList bool) tokenFacts {
	typed, readErr := o.Token()
	tok, parseErr := transport.ParseToken(typed)
	node, nodeErr := datadir.Dir(o.Config.DataDir).ReadNode()
	id, idErr := transport.LoadIdentity(datadir.IdentityFiles(o.Config))
	if typed == "" || errors.Join(readErr, nodeErr, idErr) != nil {
		return tokenFacts{} // the daemon reports what it cannot read
	}
	f := tokenFacts{trusted: id.Trusts(tok.Fingerprint), newList: newList}
	switch {
	case f.trusted && !(f.newList && o.Config.TLS.Own()):
		return tokenFacts{}
	case parseErr != nil:
		fmt.Fprintf(o.Progress, "warning: this node stays in cluster %s, and does not use the token: %v\n", node.Cluster, parseErr)
		return tokenFacts{}
	}
	f.noFormerCA = id.Trusts(node.FirstCA) && o.Join.Secret.IsZero() // a node with a secret has joined whatever its token was
	for _, address := range o.Members {
		f.ask(ctx, address, node.Cluster, tok)
	}
	if !f.trusted && !f.ownAccepts && !f.foreign() {
		fmt.Fprintf(o.Progress, "warning: the token is of another cluster or of a former CA; this node stays in cluster %s\n", node.Cluster)
	}
	return f
}
