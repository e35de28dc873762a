package home

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
)

func needing(e Edit, p manifest.Path) Edit {
	e.Needs = append(e.Needs, artifact.Need{Name: "audit", With: p})
	return e
}

func TestAnEditStaysWithWhatItNeeds(t *testing.T) {
	const send, try, hold, poll = artifact.Send, artifact.SendToTry, artifact.Hold, artifact.AwaitPoll
	config := edit("config.car", "", "1", time.Minute)
	shop := needing(edit("shop-2.car", "", "2", time.Second), "config.car")
	front := needing(edit("front.car", "", "3", time.Second), "shop-2.car")
	old := edit("shop-1.car", "1", "", time.Second)
	orphan, repair := shop, shop
	orphan.Needs = []artifact.Need{{Name: "audit"}}
	repair.IsRepair = true
	lacking, correction := held(shop), edit("config.car", "", "1", ReturnTime)
	lacking.Lacks = "audit"
	stop := func(f *Facts) { f.Gateway = Stopped }

	configIs := func(state artifact.State) artifact.Report {
		return said(item("config.car", state), "shop-2.car", "2", "front.car", "3")
	}
	refused, running := configIs(artifact.Refused), said(nil, "config.car", "1", "shop-2.car", "2")

	check(t, map[string]decideCase{
		"both run":                     {serving(running, config, shop, old), steps(send, send, send)},
		"it is pending":                {serving(configIs(artifact.Pending), config, shop, old), steps(poll, poll, poll)},
		"it is refused":                {serving(refused, config, shop, old), steps(hold, hold, hold)},
		"it was held before":           {serving(refused, held(config), shop, old), steps(hold, hold, hold)},
		"all are held":                 {serving(refused, held(config), held(shop), held(old)), steps(hold, hold, hold)},
		"it is corrected":              {serving(running, config, held(shop), held(old)), steps(send, send, send)},
		"it is needed through another": {serving(refused, front, shop, config), steps(hold, hold, hold)},
		"its gateway is stopped":       {with(serving(refused, held(config), lacking, held(old)), stop), steps(hold, hold, hold)},
		"it is corrected then":         {with(serving(said(nil), correction, lacking, held(old)), stop), steps(try, try, try)},
		"it is gone":                   {serving(running, orphan), steps(hold)},
		"the others lack the service":  {serving(refused, config, repair), steps(hold, send)},
		"another gateway tries it":     {serving(configIs(artifact.NeedsRestart), config, shop), steps(try, try)},
	})
}

func TestALibraryStaysWithTheUserOfWhatItDrops(t *testing.T) {
	const send, try, hold, poll = artifact.Send, artifact.SendToTry, artifact.Hold, artifact.AwaitPoll
	shop := edit("shop.car", "1", "2", time.Second)
	removed, next := edit("config-1.car", "1", "", time.Second), edit("config-2.car", "", "2", time.Second)
	old := removed
	lacking, malformed := held(removed), shop
	lacking.Lacks, malformed.Fault = "audit", "cut off"
	cutOff := edit("other.car", "", "3", time.Second)
	cutOff.Fault = "cut off"

	facts := func(shopIs artifact.State, edits ...Edit) Facts {
		edits[1] = needing(edits[1], shop.Path)
		if shopIs == "" {
			return serving(said(nil, "shop.car", "2", "config-2.car", "2"), edits...)
		}
		return serving(said(item("shop.car", shopIs), "config-2.car", "2"), edits...)
	}
	stop := func(f *Facts) { f.Gateway, f.Now = Stopped, now.Add(ReturnTime) }

	check(t, map[string]decideCase{
		"both run":                   {facts("", shop, old, next), steps(send, send, send)},
		"the user is pending":        {facts(artifact.Pending, shop, old, next), steps(poll, poll, poll)},
		"the user is refused":        {facts(artifact.Refused, shop, old, next), steps(hold, hold, hold)},
		"the check will stop it":     {facts(artifact.Pending, malformed, old, next), steps(send, hold, hold)},
		"it is corrected":            {facts("", shop, held(old), held(next)), steps(send, send, send)},
		"a removal stays":            {facts(artifact.Refused, held(shop), lacking), steps(hold, hold)},
		"it leaves with its user":    {facts("", shop, lacking), steps(send, send)},
		"also if the gateway stops":  {with(facts("", shop, lacking), stop), steps(try, try)},
		"not beside a cut-off file":  {facts("", shop, lacking, cutOff), steps(send, hold, send)},
		"not if it has another hold": {facts("", shop, held(removed)), steps(send, hold)},
	})
}

func TestANeededDeletionCountsByWhatBecomesOfIt(t *testing.T) {
	const send, try, hold = artifact.Send, artifact.SendToTry, artifact.Hold
	removed, next := edit("shop-1.car", "1", "", ReturnTime), edit("shop-2.car", "", "2", ReturnTime)
	config := needing(edit("config.car", "1", "2", ReturnTime), removed.Path)
	other, malformed, lacking := edit("other.car", "", "3", ReturnTime), next, held(config)
	other.Fault, malformed.Fault, lacking.Lacks = "cut off", "cut off", "audit"
	running := said(nil, "config.car", "2", "shop-2.car", "2")
	stop := func(f *Facts) { f.Gateway = Stopped }

	check(t, map[string]decideCase{
		"a cut-off file may replace it": {serving(running, config, removed, other), steps(hold, hold, send)},
		"its successor is cut off":      {serving(running, config, removed, malformed), steps(hold, hold, send)},
		"another file is cut off":       {serving(running, config, removed, next, other), steps(send, send, send, send)},
		"it follows its correction":     {with(serving(said(nil), lacking, held(removed), next), stop), steps(try, try, try)},
		"the gateway loads nothing":     {serving(said(item("config.car", artifact.NeedsRestart)), lacking, removed), steps(try, send)},
	})
}

func TestEachKindOfSuccessorWaitsForTheDeletion(t *testing.T) {
	const poll = artifact.AwaitPoll
	old := ofService(edit("shop.war", "1", "", time.Second), "shop")
	folder := edit("shop", "", "", time.Minute)
	folder.New = manifest.Entry{Kind: manifest.Dir}
	folder = ofService(folder, "shop")
	inside := inWhole(edit("shop/WEB-INF/web.xml", "", "2", time.Minute), folder.Whole)
	pending := item("shop.war", artifact.Pending)

	check(t, map[string]decideCase{
		"the files of a folder": {serving(said(pending, "shop.war", "1"), old, folder, inside), steps(poll, poll, poll)},
		"the deletion is done":  {serving(said(nil), old, folder, inside), steps(artifact.Send, artifact.Send, artifact.Send)},
		"a copy for another gateway": {
			serving(said(append(item("shop", artifact.NeedsRestart), pending...), "shop.war", "1"), old, folder), steps(poll, poll),
		},
	})
}

func TestADeletionLeavesWithACorrectionBesideTheRefusedVersion(t *testing.T) {
	const send, hold, poll = artifact.Send, artifact.Hold, artifact.AwaitPoll
	old := ofService(edit("shop-1.car", "1", "", time.Hour), "shop")
	faulty, correction := edit("shop-2.car", "", "2", time.Hour), edit("shop-3.car", "", "3", time.Second)
	faulty, correction = ofService(faulty, "shop"), ofService(correction, "shop")
	refused := said(item("shop-2.car", artifact.Refused), "shop-3.car", "3")
	retried := said([]artifact.Item{{Path: "shop-2.car", State: artifact.Refused, IsRetried: true}}, "shop-3.car", "3")
	pending := said(append(item("shop-2.car", artifact.Refused), item("shop-3.car", artifact.Pending)...))

	check(t, map[string]decideCase{
		"the correction is pending":  {serving(pending, held(old), held(faulty), correction), steps(poll, hold, poll)},
		"it runs":                    {serving(refused, held(old), held(faulty), correction), steps(send, hold, send)},
		"the refused one is retried": {serving(retried, held(old), held(faulty), correction), steps(send, poll, send)},
		"one poll has loaded both":   {serving(refused, old, faulty, correction), steps(send, hold, send)},
	})
}

func TestAHeldDeletionLeavesWithACorrectionThatItsGatewayCannotTry(t *testing.T) {
	old := heldWith(edit("shop-1.car", "1", "", time.Hour), "shop-2.car")
	stopped := func(age time.Duration, fault string) Facts {
		next := edit("shop-2.car", "", "2", age)
		next.Fault = fault
		return with(serving(said(nil), old, next), func(f *Facts) { f.Gateway = Stopped })
	}

	check(t, map[string]decideCase{
		"the gateway may return":  {stopped(time.Second, ""), steps(artifact.AwaitStart, artifact.AwaitStart)},
		"it has stayed away":      {stopped(ReturnTime, ""), steps(artifact.SendToTry, artifact.SendToTry)},
		"the check will stop one": {stopped(ReturnTime, "cut off"), steps(artifact.Hold, artifact.Send)},
	})
}
