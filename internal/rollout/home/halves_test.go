package home

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/unit"
)

func TestADeletionWaitsForItsSuccessor(t *testing.T) {
	const send, wait = artifact.Send, artifact.AwaitSuccessor
	deletion := func(age time.Duration, change func(*Facts)) Facts {
		return with(serving(said(nil), ofService(edit("shop-1.car", "1", "", age), "shop")), change)
	}
	asItIs := func(*Facts) {}

	check(t, map[string]decideCase{
		"it is recent":               {deletion(50*time.Second, asItIs), steps(wait)},
		"its minute is over":         {deletion(time.Minute, asItIs), steps(send)},
		"a command waits":            {deletion(0, func(f *Facts) { f.Edits[0].IsAsked = true }), steps(send)},
		"the file serves nothing":    {deletion(0, func(f *Facts) { f.Edits[0].Had = nil }), steps(send)},
		"another version is there":   {deletion(0, func(f *Facts) { f.Edits[0].IsHarmless = true }), steps(send)},
		"no other gateway serves":    {deletion(0, func(f *Facts) { f.OthersServe = false }), steps(send)},
		"the node has no daemon":     {deletion(0, func(f *Facts) { f.Gateway = Unwatched }), steps(artifact.SendToTry)},
		"another node's is on trial": {deletion(time.Hour, func(f *Facts) { f.Edits[0].IsOnTrial = true }), steps(artifact.AwaitPoll)},
		"that was taken back":        {deletion(time.Hour, func(f *Facts) { f.Edits[0].IsTakenBack = true }), steps(artifact.Discard)},
	})
}

func TestADeletionFollowsItsSuccessorOnAnotherNode(t *testing.T) {
	beside := func(next artifact.Half) Facts {
		old := ofService(edit("shop-1.car", "1", "", time.Minute), "shop")
		return with(serving(said(nil), old), func(f *Facts) { f.Elsewhere = []Half{{Half: next}} })
	}
	shop := []string{"shop"}

	check(t, map[string]decideCase{
		"it waits there": {beside(artifact.Half{Path: "new.car", Claims: shop}), steps(artifact.AwaitSuccessor)},
		"it is refused":  {beside(artifact.Half{Path: "new.car", Claims: shop, IsRefused: true}), steps(artifact.Hold)},
		"both gateways lack": {
			beside(artifact.Half{Path: "new.car", Claims: shop, IsRefused: true, IsUnserved: true}), steps(artifact.Discard),
		},
		"another service": {beside(artifact.Half{Path: "pay.car", Claims: []string{"pay"}, IsRefused: true}), steps(artifact.Send)},
		"a guess undoes never": {
			beside(artifact.Half{Path: "x.car", IsRefused: true, IsUnreadable: true, IsUnserved: true}), steps(artifact.Hold),
		},
	})
}

func TestTheAuthorOfANewVersionAdoptsTheDeletion(t *testing.T) {
	next := ofService(edit("new.car", "", "2", time.Second), "shop")
	beside := func(report artifact.Report, service unit.Claim) Facts {
		deletion := Half{Half: artifact.Half{Path: "old.car", IsDeletion: true}, Old: file("1"), Had: []unit.Claim{service}}
		return with(serving(report, next), func(f *Facts) { f.Elsewhere = []Half{deletion} })
	}
	blocked := said([]artifact.Item{{Path: "new.car", State: artifact.Refused, Blameless: true, AwaitsDeletion: true}})

	check(t, map[string]decideCase{
		"the old one is in its way": {beside(blocked, "shop"), steps(artifact.AwaitPoll, artifact.Adopt)},
		"it runs beside that":       {beside(said(nil, "new.car", "2"), "shop"), steps(artifact.AwaitPoll, artifact.Adopt)},
		"a rollout is under way":    {with(beside(blocked, "shop"), func(f *Facts) { f.HasRollout = true }), steps(artifact.AwaitPoll)},
		"it is faulty":              {beside(said(item("new.car", artifact.Refused)), "shop"), steps(artifact.Hold)},
		"it has another service":    {beside(said(nil, "new.car", "2"), "pay"), steps(artifact.Send)},
	})
}
