package home

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/unit"
	"github.com/gatesync/gatesync/manifest"
)

var now = time.Date(2027, 1, 1, 12, 0, 0, 0, time.UTC)

func file(content string) manifest.Entry {
	if content == "" {
		return manifest.Entry{}
	}
	return manifest.Entry{Kind: manifest.File, Size: int64(len(content)), Digest: manifest.DigestOf([]byte(content))}
}

// edit returns an edit of a file that is its own unit. Empty content stands for a missing file.
func edit(p manifest.Path, old, content string, age time.Duration) Edit {
	local := artifact.LocalEdit{Path: p, Whole: artifact.Whole{Path: p}, Old: file(old), New: file(content), Since: now.Add(-age)}
	return Edit{LocalEdit: local}
}

func held(e Edit) Edit {
	e.Keeper = artifact.ByGateway
	return e
}

func inWhole(e Edit, whole artifact.Whole) Edit {
	e.Whole = whole
	return e
}

// ofService gives each version of an edit a claim.
func ofService(e Edit, service unit.Claim) Edit {
	if !e.Old.Absent() {
		e.Had = []unit.Claim{service}
	}
	if !e.New.Absent() {
		e.Has = []unit.Claim{service}
	}
	return e
}

func heldWith(e Edit, holder manifest.Path) Edit {
	e.HeldWith = holder
	return held(e)
}

// said returns a report. running has paths, each followed by its content.
func said(items []artifact.Item, running ...string) artifact.Report {
	r := artifact.Report{Summary: artifact.Summary{Items: items}, Running: map[manifest.Path]string{}}
	for pair := range slices.Chunk(running, 2) {
		r.Running[manifest.Path(pair[0])] = file(pair[1]).Digest.String()
	}
	return r
}

func item(p string, state artifact.State) []artifact.Item {
	return []artifact.Item{{Path: p, State: state}}
}

type decideCase struct {
	facts Facts
	want  []artifact.Step
}

func serving(report artifact.Report, edits ...Edit) Facts {
	return Facts{Now: now, Edits: edits, Report: report, Gateway: Serving, OthersServe: true}
}

func with(f Facts, change func(*Facts)) Facts {
	change(&f)
	return f
}

func steps(s ...artifact.Step) []artifact.Step { return s }

func check(t *testing.T, cases map[string]decideCase) {
	t.Helper()
	for name, c := range cases {
		got := lists.Map(Decide(c.facts).Decisions, func(d artifact.Decision) artifact.Step { return d.Step })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got the steps %v, want %v", name, got, c.want)
		}
	}
}

func TestAnEditFollowsTheAnswerOfItsGateway(t *testing.T) {
	update, removal := edit("a.car", "1", "2", 5*time.Second), edit("a.car", "1", "", 5*time.Second)
	retried := []artifact.Item{{Path: "a.car", State: artifact.Refused, IsRetried: true}}
	blameless := []artifact.Item{{Path: "a.car", State: artifact.Refused, Blameless: true}}
	silent := artifact.Report{Summary: artifact.Summary{Silent: "its log cannot be read"}, Open: now.Add(-5 * time.Second)}

	check(t, map[string]decideCase{
		"it is pending":             {serving(said(item("a.car", artifact.Pending)), update), steps(artifact.AwaitPoll)},
		"the earlier version runs":  {serving(said(nil, "a.car", "1"), update), steps(artifact.AwaitPoll)},
		"it runs":                   {serving(said(nil, "a.car", "2"), update), steps(artifact.Send)},
		"it is refused":             {serving(said(item("a.car", artifact.Refused)), update), steps(artifact.Hold)},
		"it is tried again":         {serving(said(retried), update), steps(artifact.AwaitPoll)},
		"any version is refused":    {serving(said(blameless), update), steps(artifact.SendToTry)},
		"it needs a restart":        {serving(said(item("a.car", artifact.NeedsRestart)), update), steps(artifact.SendToTry)},
		"the log will not tell":     {serving(said(item("a.car", artifact.Unconfirmed)), update), steps(artifact.Send)},
		"a silent log has its time": {serving(silent, update), steps(artifact.AwaitPoll)},
		"that time has passed":      {serving(silent, edit("a.car", "1", "2", time.Minute)), steps(artifact.Send)},
		"a deleted file still runs": {serving(said(nil, "a.car", "1"), removal), steps(artifact.AwaitPoll)},
		"it is undeployed":          {serving(said(nil), removal), steps(artifact.Send)},
		"no answer ever comes":      {serving(said(nil, "a.car", "1"), edit("a.car", "1", "2", ReturnTime)), steps(artifact.SendToTry)},
	})
}

func TestAStoppedGatewayStaysTheJudgeForAWhile(t *testing.T) {
	stopped := func(state Gateway, age time.Duration, othersServe bool) Facts {
		return Facts{Now: now, Edits: []Edit{edit("a.war", "1", "2", age)}, Gateway: state, OthersServe: othersServe}
	}
	isOverdue := func(f *Facts) { f.Edits[0].IsOverdue = true }

	check(t, map[string]decideCase{
		"it has just stopped":     {stopped(Stopped, time.Minute, true), steps(artifact.AwaitStart)},
		"it stays down":           {stopped(Stopped, ReturnTime, true), steps(artifact.SendToTry)},
		"its start takes long":    {stopped(Starting, 2*ReturnTime, true), steps(artifact.AwaitStart)},
		"a command waits":         {with(stopped(Stopped, time.Second, true), isOverdue), steps(artifact.SendToTry)},
		"the node has no daemon":  {stopped(Unwatched, 0, true), steps(artifact.SendToTry)},
		"all gateways are down":   {stopped(Stopped, 0, false), steps(artifact.Send)},
		"the first one starts up": {stopped(Starting, 0, false), steps(artifact.Send)},
	})
}

func TestOnlyTheFilesOfOneChangeShareItsFate(t *testing.T) {
	orders, billing := edit("orders.car", "1", "2", 9*time.Second), edit("billing.car", "1", "2", 9*time.Second)
	laterBilling := edit("billing.car", "1", "2", time.Second)
	old, next := edit("a-1.car", "1", "", time.Second), edit("a-2.car", "", "2", 9*time.Second)
	class := inWhole(edit("shop/WEB-INF/classes/A.class", "1", "2", 5*time.Second), artifact.Whole{Path: "shop"})
	page := inWhole(edit("shop/index.jsp", "1", "2", 5*time.Second), artifact.Whole{Path: "shop", IsServedAsItIs: true})
	laterPage := inWhole(edit("shop/index.jsp", "1", "2", time.Second), page.Whole)

	ordersAre := func(state artifact.State) artifact.Report { return said(item("orders.car", state), "billing.car", "2") }
	pending := ordersAre(artifact.Pending)

	check(t, map[string]decideCase{
		"a good file beside a refused one": {serving(ordersAre(artifact.Refused), orders, billing), steps(artifact.Hold, artifact.Send)},
		"two files of one copy":            {serving(pending, orders, billing), steps(artifact.AwaitPoll, artifact.AwaitPoll)},
		"a file of another copy":           {serving(pending, orders, laterBilling), steps(artifact.AwaitPoll, artifact.Send)},

		"a pending successor": {serving(said(item("a-2.car", artifact.Pending)), old, next), steps(artifact.AwaitPoll, artifact.AwaitPoll)},
		"a refused successor": {serving(said(item("a-2.car", artifact.Refused)), old, next), steps(artifact.Hold, artifact.Hold)},
		"a running successor": {serving(said(nil, "a-2.car", "2"), old, next), steps(artifact.Send, artifact.Send)},

		"a deletion that the poll has missed": {
			serving(said(item("a-1.car", artifact.Pending), "a-1.car", "1", "a-2.car", "2"), old, next),
			steps(artifact.AwaitPoll, artifact.AwaitPoll),
		},
		"a deletion near a pending file": {
			serving(said(item("billing.car", artifact.Pending), "a-2.car", "2"), old, next, laterBilling),
			steps(artifact.Send, artifact.Send, artifact.AwaitPoll),
		},
		"a successor near a pending file": {
			serving(said(item("orders.car", artifact.Pending), "a-2.car", "2"), old, next, orders),
			steps(artifact.AwaitPoll, artifact.AwaitPoll, artifact.AwaitPoll),
		},
		"a file beside another one's deletion": {
			serving(said(item("a-1.car", artifact.Pending), "a-1.car", "1", "billing.car", "2"), old, billing),
			steps(artifact.AwaitPoll, artifact.Send),
		},

		"a page with refused code": {serving(said(item("shop", artifact.Refused)), class, page), steps(artifact.Hold, artifact.Hold)},
		"a later page":             {serving(said(item("shop", artifact.Pending)), class, laterPage), steps(artifact.AwaitPoll, artifact.Send)},
	})
}

func TestAHeldEditGoesOnlyWhenItsGatewayRunsIt(t *testing.T) {
	update := held(edit("a.car", "1", "2", time.Hour))
	removal := held(edit("a.car", "1", "", time.Hour))
	besideRival := said([]artifact.Item{{Path: "a.car", State: artifact.Refused, Blameless: true, AwaitsDeletion: true}})
	unblocked := held(edit("a.car", "", "2", time.Minute))
	unblocked.IsRepair = true
	successor := ofService(edit("b.car", "", "3", time.Second), "a")
	superseded := update
	superseded.IsSuperseded = true
	refused := said(item("a.car", artifact.Refused))

	check(t, map[string]decideCase{
		"it is still refused":      {serving(refused, update), steps(artifact.Hold)},
		"it is touched":            {serving(said(item("a.car", artifact.Pending)), update), steps(artifact.AwaitPoll)},
		"it runs":                  {serving(said(nil, "a.car", "2"), update), steps(artifact.Send)},
		"the log says nothing":     {serving(said(item("a.car", artifact.Unconfirmed)), update), steps(artifact.Hold)},
		"all gateways are down":    {Facts{Now: now, Edits: []Edit{update}, Gateway: Stopped}, steps(artifact.Hold)},
		"a later version has come": {serving(refused, superseded), steps(artifact.Discard)},
		"its rival is deleted":     {serving(besideRival, unblocked), steps(artifact.Send)},
		"it is faulty by itself":   {serving(refused, unblocked), steps(artifact.Hold)},
		"a bare deletion":          {serving(said(nil), removal), steps(artifact.Hold)},
		"its successor runs":       {serving(said(nil, "b.car", "3"), ofService(removal, "a"), successor), steps(artifact.Send, artifact.Send)},
	})
}

func TestHealthStopsOnlyAnEditThatTheGatewayHasLoaded(t *testing.T) {
	loaded := serving(said(nil, "a.car", "2"), edit("a.car", "1", "2", time.Second))
	repair := edit("a.car", "1", "2", time.Second)
	repair.NeedsNoJudge = true
	failing, failed, earlier := Health{FailsSince: now}, Health{FailsSince: now, HasFailed: true}, Health{FailsSince: now.Add(-time.Minute)}
	earlier.HasFailed = true

	check(t, map[string]decideCase{
		"health has time left": {with(loaded, func(f *Facts) { f.Health = failing }), steps(artifact.AwaitPoll)},
		"health has failed":    {with(loaded, func(f *Facts) { f.Health = failed }), steps(artifact.Hold)},
		"it has failed before": {with(loaded, func(f *Facts) { f.Health = earlier }), steps(artifact.SendToTry)},
		"a repair":             {with(loaded, func(f *Facts) { f.Health, f.Edits = failed, []Edit{repair} }), steps(artifact.Send)},
	})
}

func TestNewCodeWaitsForItsReload(t *testing.T) {
	stale := said([]artifact.Item{{Path: "shop/WEB-INF/web.xml", State: artifact.Unconfirmed, AwaitsReload: true}})
	library := func(age time.Duration, isAsked bool) Facts {
		e := inWhole(edit("shop/WEB-INF/lib/a.jar", "1", "2", age), artifact.Whole{Path: "shop"})
		e.IsAsked = isAsked
		return serving(stale, e)
	}

	check(t, map[string]decideCase{
		"a touch may follow":        {library(10*time.Second, false), steps(artifact.AwaitPoll)},
		"none has come":             {library(reloadTime, false), steps(artifact.Send)},
		"its writer has asked next": {library(10*time.Second, true), steps(artifact.Send)},
	})
}

func BenchmarkDecideALargeFolder(b *testing.B) {
	var edits []Edit
	for i := range 20_000 {
		whole := artifact.Whole{Path: "shop", IsServedAsItIs: i%2 == 0}
		edits = append(edits, inWhole(edit(manifest.Path(fmt.Sprintf("shop/%d", i)), "1", "2", 5*time.Second), whole))
	}

	facts := serving(said(item("shop", artifact.Pending)), edits...)
	for b.Loop() {
		Decide(facts)
	}
}

func TestHealthThatAnEarlierEditHasBrokenHoldsNoOther(t *testing.T) {
	type causes = map[manifest.Path]time.Time
	report := said(item("b.car", artifact.Refused), "a.car", "2")
	failing := func(c causes, edits ...Edit) Facts {
		return with(serving(report, edits...), func(f *Facts) { f.Health = Health{FailsSince: now, HasFailed: true, Causes: c} })
	}
	before, inSamePoll := causes{"b.car": now.Add(-5 * time.Second)}, causes{"b.car": now}
	changed, added := edit("a.car", "1", "2", time.Second), edit("a.car", "", "2", time.Second)
	earlier, together := held(edit("b.car", "1", "2", time.Minute)), edit("b.car", "1", "2", time.Second)
	deletion := ofService(edit("old.car", "1", "", time.Second), "b")
	earlier = ofService(earlier, "b")
	failsForLong := func(f *Facts) { f.Health.FailsSince = now.Add(-time.Minute) }

	check(t, map[string]decideCase{
		"the check holds the cause":       {failing(before, changed), steps(artifact.Send)},
		"the gateway holds the cause":     {failing(before, changed, earlier), steps(artifact.Send, artifact.Hold)},
		"a new file in the same poll":     {failing(inSamePoll, added), steps(artifact.Send)},
		"a changed file in the same poll": {failing(inSamePoll, changed), steps(artifact.Hold)},
		"an unconfirmed file":             {failing(before, edit("c.car", "1", "2", time.Second)), steps(artifact.Hold)},
		"health has passed since":         {failing(nil, changed, earlier), steps(artifact.Hold, artifact.Hold)},
		"both were written together":      {failing(inSamePoll, added, together), steps(artifact.Hold, artifact.Hold)},
		"the cause was to replace a file": {failing(before, deletion, earlier), steps(artifact.Hold, artifact.Hold)},
		"the same after a long failure":   {with(failing(nil, deletion, earlier), failsForLong), steps(artifact.Hold, artifact.Hold)},
	})
}
