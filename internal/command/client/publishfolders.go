package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/report/why"
	"github.com/gatesync/gatesync/manifest"
)

// refuseUnpackedFolder fails if --remove names a folder that each node keeps to itself, because it belongs to a WAR.
// No revision would remove that. is has the tree's files.
func (p *publisher) refuseUnpackedFolder(ctx context.Context, is *manifest.Manifest, folder manifest.Path) error {
	war := manifest.UnpackedSigns(folder)[0]
	isWARMeant := slices.Contains(p.in.Paths, war) || p.publishes(war)
	if folder.Dir() != "" || is.Entry(folder).IsLeaf() || isWARMeant {
		return nil
	}

	report, err := p.daemon.ExplainFile(ctx, File{Tree: p.in.Tree, Path: string(war)})
	if err != nil {
		return nil //nolint:nilerr // the removal does not depend on this advice
	}

	const lead = "nothing was committed: %s stays on each node, because it belongs to %s"
	isRefused := func(a why.Answer) bool { return a.Gateway == string(artifact.Refused) && len(a.Reasons) > 0 }
	if a, ok := lists.Find(report.Nodes, isRefused); ok {
		return fmt.Errorf(lead+". %s: %s", text.Path(string(folder)), text.Path(string(war)), a.Node, a.Reasons[len(a.Reasons)-1].Text)
	}

	isDeployed := func(a why.Answer) bool { return a.Gateway != "" }
	if is.Entry(folder).Absent() && is.Entry(war).IsLeaf() && slices.ContainsFunc(report.Nodes, isDeployed) {
		return fmt.Errorf(lead+". To retire the application, use --remove %[2]s", text.Path(string(folder)), text.Quote(string(war)))
	}
	return nil
}
