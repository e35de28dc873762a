package diagnosis

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/artifact/wire"
	"github.com/gatesync/gatesync/node/status"
)

// Condense returns the findings of a status as people read them: one cause is one finding.
// Programs get the findings of Diagnose, which has one for each node and tree.
func Condense(s status.Status, findings []Finding) []Finding {
	return oneForDrains(s, onePerCause(s, onePerFile(s, findings)))
}

// onePerFile says once what several gateways say about a file.
func onePerFile(s status.Status, findings []Finding) []Finding {
	shared := sharedArtifacts(s)
	if len(shared) == 0 {
		return findings
	}

	var condensed []Finding
	for _, g := range groupByNodes(shared) {
		condensed = append(condensed, Localize(g.finding(s), s.Data.Path))
	}
	for _, f := range findings {
		if rest, remains := withoutShared(s, f, shared); remains {
			condensed = append(condensed, rest)
		}
	}

	slices.SortStableFunc(condensed, func(a, b Finding) int { return cmp.Compare(urgency(b.Severity), urgency(a.Severity)) })
	return condensed
}

// sharedArtifact is what the gateways of several nodes say about a file, in the same words.
type sharedArtifact struct {
	status.TreeArtifact
	nodes []string
}

func sharedArtifacts(s status.Status) []sharedArtifact {
	if s.Node.Role == RoleRemoved { // its view of the others is old
		return nil
	}

	var all []sharedArtifact
	for _, m := range s.Members {
		for _, a := range artifactsOf(s, m) {
			i := slices.IndexFunc(all, func(known sharedArtifact) bool { return artifactLine(known.TreeArtifact) == artifactLine(a) })
			if i < 0 {
				i, all = len(all), append(all, sharedArtifact{TreeArtifact: a})
			}
			all[i].nodes = append(all[i].nodes, m.Name)
		}
	}
	return lists.Filter(all, func(a sharedArtifact) bool { return len(a.nodes) > 1 })
}

// artifactsOf returns the files of a live member that need a person. Those of this node get the texts that others would receive.
func artifactsOf(s status.Status, m status.MemberStatus) (all []status.TreeArtifact) {
	if m.ID != s.Node.ID {
		if !m.Alive {
			return nil
		}
		return m.Artifacts
	}

	for _, t := range s.Trees {
		for _, it := range lists.Filter(ownArtifacts(s, t.Name).Items, artifact.Item.NeedsPerson) {
			all = append(all, status.TreeArtifact{Tree: t.Name, Item: wire.DecodeItem(wire.EncodeItem(it))})
		}
	}
	return all
}

// artifactLine returns the line that MemberStatus.Trees has for a file.
func artifactLine(a status.TreeArtifact) string { return "tree " + a.Tree + ": " + a.Item.String() }

// artifactGroup has the files of a tree that are in one state on the same nodes.
type artifactGroup []sharedArtifact

func groupByNodes(shared []sharedArtifact) (groups []artifactGroup) {
	for _, a := range shared {
		i := slices.IndexFunc(groups, func(g artifactGroup) bool {
			return g[0].Tree == a.Tree && g[0].State == a.State && slices.Equal(g[0].nodes, a.nodes)
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], a)
	}
	return groups
}

func (g artifactGroup) finding(s status.Status) Finding {
	first := g[0]
	trouble, _ := lists.Find(artifactTroubles(), func(t artifactTrouble) bool { return t.state == first.State })
	items := lists.Map(g, func(a sharedArtifact) artifact.Item { return a.Item })

	// A node lists only some of many refused files. This node knows how many it has.
	refused := len(items)
	if own := ownArtifacts(s, first.Tree); slices.Contains(first.nodes, s.Node.Name) && countListedRefusals(own) == refused {
		refused = own.Refused
	}
	return trouble.finding(first.nodes, first.Tree, items, refused)
}

func ownArtifacts(s status.Status, tree string) artifact.Summary {
	t, _ := lists.Find(s.Trees, func(t status.TreeStatus) bool { return t.Name == tree })
	if t.Release == nil || t.Release.Artifacts == nil {
		return artifact.Summary{}
	}
	return *t.Release.Artifacts
}

func countListedRefusals(said artifact.Summary) int {
	return lists.Count(said.Items, func(it artifact.Item) bool { return it.State == artifact.Refused })
}

// withoutShared returns a finding without what it says about shared artifacts, and reports whether anything remains.
func withoutShared(s status.Status, f Finding, shared []sharedArtifact) (Finding, bool) {
	node := cmp.Or(f.Member, s.Node.Name)
	ofNode := lists.Filter(shared, func(a sharedArtifact) bool { return slices.Contains(a.nodes, node) })
	if len(ofNode) == 0 {
		return f, true
	}

	if f.Code == MemberTree {
		return restOfMember(s, f, ofNode)
	}
	hasMade := func(t artifactTrouble) bool { return t.hasMade(f, s.Node.Name, ownArtifacts(s, f.Tree)) }
	if trouble, ok := lists.Find(artifactTroubles(), hasMade); ok {
		return restOfOwn(s, f, trouble, ofNode)
	}
	return f, true
}

// restOfOwn is withoutShared for the finding about the files of this node that are in one state.
func restOfOwn(s status.Status, f Finding, trouble artifactTrouble, shared []sharedArtifact) (Finding, bool) {
	said := ownArtifacts(s, f.Tree)
	inState := lists.Filter(said.Items, func(it artifact.Item) bool { return it.State == trouble.state })
	rest := slices.DeleteFunc(slices.Clone(inState), func(it artifact.Item) bool {
		return slices.ContainsFunc(shared, func(a sharedArtifact) bool { return a.Tree == f.Tree && a.Path == it.Path && a.State == it.State })
	})
	if len(rest) == 0 {
		return Finding{}, false
	}

	refused := said.Refused - (len(inState) - len(rest))
	return Localize(trouble.finding([]string{s.Node.Name}, f.Tree, rest, refused), s.Data.Path), true
}

// restOfMember is withoutShared for the finding about the trees of another member.
func restOfMember(s status.Status, f Finding, shared []sharedArtifact) (Finding, bool) {
	m, _ := lists.Find(s.Members, func(m status.MemberStatus) bool { return m.Name == f.Member })
	sharedLines := lists.Map(shared, func(a sharedArtifact) string { return artifactLine(a.TreeArtifact) })
	firstLine := m.Trees[0]
	if m.Trees = lists.Without(m.Trees, sharedLines); len(m.Trees) == 0 {
		return Finding{}, false
	}

	m.RefusedFiles = lists.Collect(m.Artifacts, func(a status.TreeArtifact) (string, bool) {
		return a.Path, a.State == artifact.Refused && slices.Contains(m.Trees, artifactLine(a))
	})
	if m.Trees[0] != firstLine {
		m.TreeHeadline = "its trees need attention"
	}

	d := diagnoser{status: s}
	d.treesOf(m)
	return d.findings[0], true
}
