package virtual

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/apim"
	"github.com/gatesync/gatesync/internal/testbed/vcluster"
	"github.com/gatesync/gatesync/manifest"
)

// This file has the steps, the seeds' work and the oracle's rule for saves of the Publisher.

const ruleSaveKept rule = "a good save is not undone"

func saveVerbs() map[string]verb {
	return map[string]verb{
		"publisher":    {"VERSION", func(s *session, args []string) error { s.publisher = args[0]; return nil }},
		"save-api":     {"NAME TEXT [WAIT...]", (*session).saveAPI},
		"answers":      {"NAME TEXT [WITHIN]", (*session).answers},
		"only-answers": {"NAME DURATION TEXT [TEXT]", (*session).onlyAnswers},
	}
}

// saveAPI saves all parts of an API, and then runs a command that waits.
func (s *session) saveAPI(args []string) error {
	api, text := apim.APIOf(args[0]), strings.ReplaceAll(args[1], missingWord, apim.Missing)
	parts := api.Parts(text)
	var added []*write
	for _, file := range api.Files() {
		s.oracle.published(&write{node: s.node, file: file, published: true}) // the gateway may unlink it for a moment
		if text != "" && parts[file] != "" {
			added = append(added, &write{node: s.node, file: file, text: args[1], content: parts[file], published: true, byGateway: true})
			s.oracle.published(added[len(added)-1])
		}
	}

	begun := time.Now()
	saved := s.node.Gateway.SaveAPI(api, s.publisher, text)
	if len(args) == 2 {
		return nil
	}
	return s.invoke(args[2:], onSuccess(func() {
		if !saved {
			s.oracle.giveUp(ruleRuns, fmt.Errorf("%s exits with 0 after a failed save of %s", args[2], args[0]))
			return
		}
		s.oracle.acknowledge(added, begun, s.Gateways())
	}))
}

func (s *session) answers(args []string) error {
	return within(args[2:], func() error {
		if got := s.node.Gateway.Answers()[args[0]]; got != args[1] {
			return fmt.Errorf("%s answers %q", s.node.Name, got)
		}
		return nil
	})
}

// onlyAnswers expects one of some answers for a time, whenever the gateway runs.
func (s *session) onlyAnswers(args []string) error {
	d, err := time.ParseDuration(args[1])
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if answers := s.node.Gateway.Answers(); answers != nil && !slices.Contains(args[2:], answers[args[0]]) {
			return fmt.Errorf("%s answers %q", s.node.Name, answers[args[0]])
		}
	}
	return err
}

// isGoodSave reports whether the Publisher has made a write, and each gateway can load it.
func (w *write) isGoodSave() bool {
	isFaulty := strings.Contains(w.text, missingWord) || strings.Contains(w.text, apim.BadTimeout) || w.isRefusedByWSO2()
	return w.byGateway && !isFaulty && !w.isBad()
}

// checkSaves objects to each good save of a settled cluster that was committed, and then undone without a user.
// No command need have promised it.
func (o *oracle) checkSaves() error {
	first := o.c.Gateways()[0]
	files := first.Files()
	unlock := o.lock()
	missing := o.ledger.where(func(w *write) bool { return w.isGoodSave() && !w.isInDoubt() && files[w.file] != w.content })
	unlock()
	if len(missing) == 0 {
		return nil
	}

	history, err := readHistory(first)
	defer o.lock()()
	for _, w := range missing {
		if o.isUndone(w, history[w.file]) && !o.excuse(exemptUnhealthy, o.facts[harmWritten] && o.hasHarmBeside(w)) {
			w.reported = true
			o.report(ruleSaveKept, fmt.Sprintf("a revision has put back what was there before %s", w))
		}
	}
	return err
}

// hasHarmBeside reports whether a harmful write may have shared a rollout with a save.
func (o *oracle) hasHarmBeside(save *write) bool {
	const rolloutTime = 3 * time.Minute
	isBeside := func(w *write) bool { return w.isHarmful() && w.at.Sub(save.at).Abs() <= rolloutTime }
	return len(o.ledger.where(isBeside)) > 0
}

// isUndone reports whether the last revision with a save was followed by the state before it, which no user has asked for.
func (o *oracle) isUndone(w *write, newestFirst []version) bool {
	i := slices.IndexFunc(newestFirst, func(v version) bool { return v.digest == digestIn(w.content) })
	if i <= 0 {
		return false
	}
	before := ""
	if i+1 < len(newestFirst) {
		before = newestFirst[i+1].digest
	}

	wasAskedFor := slices.ContainsFunc(o.ledger[w.file], func(v *write) bool {
		return digestIn(v.content) == before && (v.at.After(w.at) || v.impliedBy != "")
	})
	wasOverwritten := slices.ContainsFunc(o.c.Gateways(), func(n *vcluster.Node) bool { return n.Gateway.HasLostSave(w.file) })
	return newestFirst[i-1].digest == before && !wasAskedFor && !wasOverwritten
}

// digestIn returns the digest that the history has for some content.
func digestIn(content string) string {
	if content == "" {
		return ""
	}
	return manifest.DigestOf([]byte(content)).String()
}

// saveAndFail lets the Publisher add an API, update it, and then fail halfway in a save. The other gateways must keep answering.
// The saving machine has no fault of its own, because files travel as they are while its log cannot be read.
func (g *generator) saveAndFail() {
	g.say("%s: save-api Orders one wait", pick(g, g.gateways...))
	g.say("settle")

	for _, save := range []struct{ text, answers string }{{"two", "one two"}, {pick(g, apim.BadTimeout, "three"+missingWord), "two"}} {
		saver := pick(g, g.gateways...)
		others := slices.DeleteFunc(slices.Clone(g.gateways), func(n string) bool { return n == saver })
		g.say("%s", pick(g, "sleep 0s", "sleep 0s", "cut "+saver, "delay 400ms "+saver, g.other(saver)+": stop daemon"))
		g.say("%s: only-answers Orders 50s %s &", strings.Join(others, ","), save.answers)

		pause := time.Duration(g.IntN(15_000)) * time.Millisecond // it covers the phases of the gateway's writes and polls
		g.say("%s: sleep %s; publisher %s; save-api Orders %s; sleep 10s", saver, pause, pick(g, "3.0.0", "3.2.0"), save.text)
		if save.text != "two" {
			g.say("%s: sleep 40s; gatesync restore --tree server %s", saver, strings.TrimPrefix(apim.APIOf("Orders").File, "server/"))
		}
		g.say("settle")
		g.say("all: answers Orders two")
	}
}
