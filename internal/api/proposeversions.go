package api

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/artifact/wire"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// refuseNewVersions fails for new versions unless each gateway can run them beside the earlier ones. They get no turns.
// A node that is away counts with what it has last said.
func (p *proposal) refuseNewVersions() error {
	if !p.header.GetNewVersions() {
		return nil
	}
	gateway, hasVersions := kinds.Named(p.tree.Config.Preset).(kind.Versioning)
	if !hasVersions {
		return invalid("the gateway of tree %s runs only one version of an application", p.tree.Config.Name)
	}

	members := lists.Filter(p.of.cfg.Log.Members(), p.mayHaveGateway)
	if len(members) == 0 { // so nothing shows that the earlier version would stay
		members = lists.Filter(p.of.cfg.Log.Members(), func(m cluster.Member) bool { return m.ID == p.of.cfg.Self })
	}
	for _, m := range members {
		if why := p.whyNoNewVersions(gateway, m); why != "" {
			return invalid("%s cannot take a new version, because %s", m.Name, why)
		}
	}
	return nil
}

// refuseOutranking fails for a version for which a gateway would delete an earlier one that its settings need.
func (p *proposal) refuseOutranking() error {
	gateway, hasVersions := kinds.Named(p.tree.Config.Preset).(kind.Versioning)
	if !hasVersions {
		return nil
	}

	view, _ := p.of.cfg.Log.View(p.header.GetTree())
	for _, m := range p.of.cfg.Log.Members() {
		said := wire.Decode(p.artifactsOf(m)).Versions
		if said == nil {
			continue
		}
		if later, pinned := findOutranking(gateway, said.Pinned(), view.Manifest, p.changes); later != "" {
			return invalid("for %s, the gateway of %s would delete %s, which a docBase or a link names: "+
				"release it under that name, or first change the Context or the link", text.Path(string(later)), m.Name, text.Path(string(pinned)))
		}
	}
	return nil
}

// findOutranking returns a version that some changes add to a tree, with a pinned one that it outranks. Or it returns "".
func findOutranking(
	gateway kind.Versioning, pinned []manifest.Path, files *manifest.Manifest, changes []manifest.Change,
) (later, earlier manifest.Path) {
	for _, c := range changes {
		isDeployable := gateway.HasVersion(c.Path) || c.Path.Dir() == "" && c.New.Kind != manifest.File
		if !isDeployable || c.New.Absent() || !files.Entry(c.Path).Absent() {
			continue
		}
		if earlier, found := lists.Find(pinned, func(p manifest.Path) bool { return gateway.Outranks(c.Path, p) }); found {
			return c.Path, earlier
		}
	}
	return "", ""
}

// mayHaveGateway reports whether a member may have one for the tree. The record also knows those that this node has not heard.
func (p *proposal) mayHaveGateway(m cluster.Member) bool {
	isRecorded := slices.Contains(p.of.waits().GatewaysOfUnheard(m.ID), p.tree.Config.Name)
	return !m.Witness && (isRecorded || p.artifactsOf(m) != nil)
}

// artifactsOf returns what a member has last said about the files of its gateway, or nil.
func (p *proposal) artifactsOf(m cluster.Member) *pb.Artifacts {
	return lists.Named(p.of.waits().TreesOf(m.ID), p.tree.Config.Name).GetGateway().GetArtifacts()
}

// whyNoNewVersions says why the gateway of a member cannot take the changes, or returns "".
func (p *proposal) whyNoNewVersions(gateway kind.Versioning, m cluster.Member) string {
	if len(p.of.waits().TreesOf(m.ID)) == 0 {
		return "it has not reported since this node's start: start its daemon, or omit --new-version"
	}

	said := wire.Decode(p.artifactsOf(m)).Versions
	if said == nil {
		return "its node has not said that it would keep the earlier one: " +
			"it needs version 1.7.0 and the settings of `up --gateway`, or a few seconds if it has just started"
	}
	if said.Obstacle != "" {
		return said.Obstacle
	}

	for _, c := range p.changes {
		if !c.New.Absent() && slices.Contains(said.Configured, gateway.ApplicationOf(c.Path)) {
			return text.Path(string(c.Path)) + " would run without the Context that its conf has for the application, " +
				"or would replace the file that a docBase or a link names: " +
				"move those settings into the WAR's META-INF/context.xml, or omit --new-version"
		}
	}
	return ""
}
