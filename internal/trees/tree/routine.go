package tree

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/rollout/takeback"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/rules"
)

// busyAfter is loop.Config.BusyAfter for `hooks.quiet: evidence`.
const busyAfter = 10 * time.Second

// routineFiles returns loop.Config.IsRoutine. The programs that write such files seldom reload the gateway,
// and a renewal that waits for them would expire. The result is for one goroutine.
func (n *Node) routineFiles(t config.Tree) func(manifest.Path) bool {
	var parsedFrom *pb.ClusterRules
	var named []*manifest.Ignore
	return func(p manifest.Path) bool {
		if all := n.Log.Rules(); all != parsedFrom {
			own := rules.Of(all, t.Name)
			parsedFrom, named = all, []*manifest.Ignore{rules.BusyFiles(own), rules.WithoutReload(own)}
		}

		isNamed := slices.ContainsFunc(named, func(list *manifest.Ignore) bool { return list != nil && list.Match(p, false) })
		inTreeOfCertificates := t.Hooks.SharedWith != ""
		return isNamed || inTreeOfCertificates || belongsToCertificate(p) || isPasswordFile(p)
	}
}

// belongsToCertificate judges a file by its name.
func belongsToCertificate(p manifest.Path) bool {
	companions := []string{".csr", ".crl", ".der", ".ocsp", ".issuer", ".sctl", ".p12", ".pfx", ".p7b"}
	return takeback.MayBeKeyOrCertificate(p) || slices.Contains(companions, path.Ext(string(p)))
}

// isPasswordFile judges a file by its name. nginx reads it at each request, so its edit is in force without a reload.
func isPasswordFile(p manifest.Path) bool { return strings.Contains(p.Base(), "htpasswd") }
