package node

import (
	"time"

	"github.com/gatesync/gatesync/internal/members/certificates"
)

// selfSigner signs for this node with the CA that its log held at the start.
func (n *storage) selfSigner() certificates.SelfSigner {
	return certificates.SelfSigner{
		Cluster: n.file.Cluster, Node: n.file.Node, Name: n.file.Name, Authorities: n.began.Authorities, Life: n.cfg.TLS.Lifetime.Std(),
	}
}

// signer signs for members with the CA of the log.
func (n *storage) signer() certificates.Signer {
	return certificates.Signer{Log: n.log, Life: n.cfg.TLS.Lifetime.Std(), Now: time.Now}
}
