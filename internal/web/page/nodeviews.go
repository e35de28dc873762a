package page

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/overview"
	"github.com/gatesync/gatesync/internal/rollout/serving"
	"github.com/gatesync/gatesync/internal/web/browse"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/repair"
)

const (
	membersPerPage = 100
	rowsPerNode    = 10  // in a list of all nodes
	rowsPerPage    = 100 // in the list of one node
)

// adviser lets a view show the messages of other nodes. The zero value changes no message.
type adviser struct{ status status.Status }

// Advise returns a message of a node with its commands as they are typed on this one.
func (a adviser) Advise(node, message string) string {
	return diagnosis.MemberText(a.status, node, message)
}

type nodesView struct {
	*visit
	Revision          uint64
	Gateways, Serving int
	Nodes             []nodeRow
	Paging            browse.Paging
}

type nodeRow struct {
	status.MemberStatus
	Self, Leads, Drained bool
	State                overview.State
	Traffic              overview.State
	Reasons              []string // for Traffic
	Gateways             []*pb.TreeState
}

func (v *visit) nodes(context.Context) (string, any, error) {
	if v.statusErr != nil {
		return "", nil, v.statusErr
	}

	s := v.status
	o := &overview.Overview{At: time.Now(), Status: s}
	heard := map[string]browse.Member{}
	for _, m := range v.browser.Members() {
		heard[m.ID] = m
	}
	d := nodesView{visit: v, Revision: s.Revision}
	for _, m := range s.Members {
		row := nodeRow{MemberStatus: m, Self: m.ID == s.Node.ID, Leads: m.ID == s.Leader, State: o.Member(m), Gateways: heard[m.ID].Trees}
		row.Traffic, row.Reasons = traffic(s, m, row.Gateways)
		row.Drained = m.Alive && heard[m.ID].Drained
		if m.Role != "witness" {
			d.Gateways++
		}
		if row.Traffic.Level == overview.Well {
			d.Serving++
		}
		d.Nodes = append(d.Nodes, row)
	}
	slices.SortFunc(d.Nodes, func(a, b nodeRow) int {
		return cmp.Or(cmp.Compare(b.urgency(), a.urgency()), cmp.Compare(a.Name, b.Name))
	})
	d.Paging = browse.Paginate(len(d.Nodes), membersPerPage, v.page())
	d.Nodes = d.Nodes[d.Paging.From:d.Paging.To]
	return "Nodes", d, nil
}

// LostEdits counts the saved copies that are conflicts.
func (r nodeRow) LostEdits() uint64 { return r.Conflicts - r.RoutineCopies }

func (r nodeRow) urgency() int {
	levels := []overview.Level{overview.Warning, overview.Problem}
	return max(slices.Index(levels, r.State.Level), slices.Index(levels, r.Traffic.Level))
}

// hasRun reports whether a hook has a result in a tree. Without one, a node only repeats the revision of its disk.
func hasRun(t *pb.TreeState, hook string) bool {
	return slices.ContainsFunc(t.GetHooks(), func(run *pb.HookRun) bool { return run.GetHook() == hook })
}

// whyNoTraffic returns the reasons why the /serving of a live member answers 503.
func whyNoTraffic(s status.Status, m status.MemberStatus) []string {
	switch self := m.ID == s.Node.ID; {
	case self && !s.Ready:
		return s.Unready
	case !self && m.Unready != "":
		return []string{diagnosis.UnreadyOf(m)}
	}
	return []string{"the gateway " + serving.Condition(m.Gateway).Describe()}
}

// traffic says what /serving of a member tells the load balancer, and why.
func traffic(s status.Status, m status.MemberStatus, trees []*pb.TreeState) (overview.State, []string) {
	self := m.ID == s.Node.ID
	failing := slices.IndexFunc(trees, func(t *pb.TreeState) bool {
		g := serving.Read(t)
		return g.IsStopped() && g.Hooks.LastWhy != "" || g.Hooks.HealthFails
	})
	switch {
	case m.Role == "witness":
		return overview.State{Level: "note", Says: "has no gateway"}, nil
	case m.ResyncOnly:
		return overview.State{Level: "note", Says: "traffic unknown"}, nil
	case !m.Alive:
		return overview.State{Level: overview.Problem, Says: "traffic unknown"},
			[]string{strings.TrimSuffix("the node does not answer: "+m.Error, ": ")}
	case diagnosis.HasTurn(s, m.Name):
		return overview.State{Level: "note", Says: "has its turn"}, []string{"it is out of the balancer until it has loaded a release"}
	case diagnosis.IsDrained(s, m):
		return overview.State{Level: overview.Warning, Says: "gets no traffic"}, whyNoTraffic(s, m)
	case !diagnosis.HasTraffic(s, m):
		return overview.State{Level: overview.Problem, Says: "gets no traffic"}, whyNoTraffic(s, m)
	case failing >= 0:
		return overview.State{Level: overview.Problem, Says: "gateway fails"}, []string{"/readyz answers 200, but " + trees[failing].GetFailed()}
	case self:
		return overview.State{Level: overview.Well, Says: "gets traffic"}, s.ReadyDespite
	case !slices.ContainsFunc(trees, func(t *pb.TreeState) bool { return serving.Read(t).Kind != serving.Opening }):
		return overview.State{Level: "note", Says: "traffic unknown"}, []string{"the node does not report the state of its gateway"}
	case m.ReadyLacking > 0:
		return overview.State{Level: overview.Well, Says: "gets traffic"},
			[]string{"it lacks " + overview.Plural(m.ReadyLacking, "path") + ", and stays until a gateway that lacks fewer has taken over"}
	}
	return overview.State{Level: overview.Well, Says: "gets traffic"}, nil
}

type rolloutsView struct {
	Rollouts []status.RolloutStatus
	Release  *overview.Release
}

func (v *visit) rollouts(ctx context.Context) (string, any, error) {
	look, err := v.node.current(ctx)
	if err != nil {
		return "", nil, err
	}
	return "Rollouts", rolloutsView{look.Status.Rollouts, look.Release}, nil
}

// rolloutLevel returns the colour for the state of a rollout, or of a node in it.
func rolloutLevel(state string) overview.Level {
	switch state {
	case "healthy", "running":
		return overview.Well
	case "failed", diagnosis.IsDown:
		return overview.Problem
	case diagnosis.WaitsForRollout, diagnosis.NotChecked:
		return "note"
	}
	return overview.Warning
}

// surveyView is a list of each node that has something.
type surveyView[T any] struct {
	*visit
	Only  string // the node that was asked alone
	Lists []nodeList[T]
	Down  []string
	Nodes browse.Paging
}

type nodeList[T any] struct {
	browse.Answer[T] // with the items of this page
	All              []T
	Paging           browse.Paging
	Decisions        []decision   // of held paths
	Tally            browse.Tally // of held paths
}

// listsOf cuts the lists of a survey to what one page shows.
func listsOf[T any](v *visit, s browse.Survey[T]) surveyView[T] {
	d := surveyView[T]{visit: v, Only: v.query.Get("node"), Down: s.Down, Nodes: s.Paging}
	for _, a := range s.Answers {
		paging := browse.Paginate(len(a.Items), rowsPerNode, 1)
		if d.Only != "" {
			paging = browse.Paginate(len(a.Items), rowsPerPage, v.page())
		}
		list := nodeList[T]{Answer: a, All: a.Items, Paging: paging}
		list.Items = a.Items[paging.From:paging.To]
		d.Lists = append(d.Lists, list)
	}
	return d
}

func (v *visit) conflicts(ctx context.Context) (string, any, error) {
	s, err := v.browser.AllConflicts(ctx, v.query.Get("node"), v.page())
	return "Saved copies", listsOf(v, s), err
}

// editView shows a saved copy or a held change.
type editView struct {
	*visit
	browse.Edit
	Diff *browse.Diff // only for an operator
}

func (v *visit) edit(ctx context.Context, title string, e browse.Edit, err error) (string, any, error) {
	d := editView{visit: v, Edit: e}
	if err == nil && v.Operator {
		d.Diff = new(v.browser.EditDiff(ctx, e))
	}
	return title, d, err
}

func (v *visit) conflict(ctx context.Context) (string, any, error) {
	c, err := v.browser.Conflict(ctx, v.query.Get("node"), v.query.Get("id"))
	return v.edit(ctx, "Saved copy", c, err)
}

func (v *visit) heldEdit(ctx context.Context) (string, any, error) {
	h, err := v.browser.HeldEdit(ctx, v.query.Get("node"), v.query.Get("tree"), v.query.Get("path"))
	return v.edit(ctx, "Held change", h, err)
}

// decision has the actions that apply to all held paths of a tree.
type decision struct {
	buttons
	Tree    string
	Actions []string
	items   []*pb.HeldItem
}

func (v *visit) held(ctx context.Context) (string, any, error) {
	s, err := v.browser.AllHeld(ctx, v.query.Get("node"), v.page())
	d := listsOf(v, s)
	for i, a := range s.Answers {
		d.Lists[i].Decisions = decisions(a.Items, v.browser.View)
		d.Lists[i].Tally = browse.Committed(v.browser.View).Tally(a.Items).All
	}
	return "Held", d, err
}

// decisions sums up held paths, which are in the order of their trees.
func decisions(items []*pb.HeldItem, files browse.Committed) (out []decision) {
	for _, item := range items {
		actions := overview.ActionsFor(item.GetGuard(), item.GetWhy())
		if loop.Guard(item.GetGuard()) == loop.GuardRoot {
			actions = []string{"restore"} // an approval could delete all files, so it needs the command
		}
		if len(actions) == 0 {
			continue
		}
		if len(out) == 0 || out[len(out)-1].Tree != item.GetTree() {
			out = append(out, decision{Tree: item.GetTree()})
		}
		d := &out[len(out)-1]
		d.items = append(d.items, item)
		imported := repair.ParseReason(item.GetWhy()).Import // a node refuses to discard a whole first import
		for _, a := range actions {
			if (a != "restore" || !imported) && !slices.Contains(d.Actions, a) {
				d.Actions = append(d.Actions, a)
			}
		}
	}

	for i := range out {
		out[i].HeldTally = files.Tally(out[i].items)
	}
	return out
}
