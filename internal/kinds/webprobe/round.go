package webprobe

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// round asks some sites, compares the failing ones with other gateways, and gives each its standing.
// If it decides, it gives the verdict on a load.
func (p *Prober) round(ctx context.Context, at Moment, choose func(*sites) []*siteState, decides bool) {
	p.mu.Lock()
	p.sites.round++
	p.reached = false
	chosen := choose(p.sites)
	routes := p.sites.requestsFor(chosen, decides && !at.Released)
	pause := min(p.sites.checkTime(), p.limit)
	p.mu.Unlock()
	if decides && !at.Released && pause > 0 && await.For(ctx, pause) != nil {
		return
	}

	answers := p.pacer.askAll(ctx, routes, time.Now().Add(p.limit))
	reached := slices.ContainsFunc(answers, func(a answer) bool { return a.connected })
	if !reached && p.gateway.Stopped(ctx) {
		return
	}

	r := &round{Prober: p, at: at, decides: decides}
	var failing, doubted []*siteState
	var compared []comparison
	valid := r.update(ctx, func(m *sites) {
		p.reached = reached
		failing = r.noteAnswers(chosen, answers)
		doubted = lists.Filter(failing, func(s *siteState) bool { return m.needsOpinion(s, r.at) })
		compared = lists.Map(doubted, func(s *siteState) comparison { return comparison{s.question(), s.Backend} })
	})
	if !valid {
		return
	}

	opinions := map[*siteState]Opinion{}
	for i, opinion := range p.compare(ctx, compared) {
		opinions[doubted[i]] = opinion
	}
	r.repeat(ctx, failing, opinions)

	// Sites that have failed together mostly recover together, and an old answer must not convict a change.
	moreMayRecover := false
	r.update(ctx, func(m *sites) {
		r.conclude(failing, opinions)
		moreMayRecover = r.recovered && !decides && len(m.oldestBlamed()) > 0
	})
	if moreMayRecover {
		p.round(ctx, r.at, (*sites).oldestBlamed, false)
	}
}

// comparison is a question about one route, and the backend of that route.
type comparison struct{ question, backend string }

// compare returns an opinion for each route. Another gateway has time for only a few slow requests. So the outage of a backend
// counts for all of its routes, and the rest is asked again while that brings news.
func (p *Prober) compare(ctx context.Context, routes []comparison) []Opinion {
	opinions := make([]Opinion, len(routes))
	outages := map[string]Opinion{}
	for news := true; news; {
		var open []int
		for i, r := range routes {
			opinions[i] = cmp.Or(opinions[i], outages[r.backend])
			if opinions[i] == NoOpinion {
				open = append(open, i)
			}
		}
		if len(open) == 0 || slices.Contains(opinions, Works) {
			break
		}

		news = false
		for n, opinion := range p.gateway.Compare(ctx, lists.Map(open, func(i int) string { return routes[i].question })) {
			opinions[open[n]] = opinion
			news = news || opinion != NoOpinion
			if backend := routes[open[n]].backend; backend != "" && opinion == Outage {
				outages[backend] = opinion
			}
		}
	}
	return opinions
}

func routesOf(chosen []*siteState) []Route {
	return lists.Map(chosen, func(s *siteState) Route { return s.Route })
}

// requestsFor is routesOf for a probe. It follows the redirects of a site only if that is on trial, or has a loop.
func (m *sites) requestsFor(chosen []*siteState, onTrial bool) []Route {
	routes := routesOf(chosen)
	for i, s := range chosen {
		if onTrial && s.affected || s.harm == redirectLoop {
			routes[i].follows = m.directory
		}
	}
	return routes
}

// round is the state of Prober.round.
type round struct {
	*Prober
	at        Moment
	decides   bool
	recovered bool // a blamed site works again
}

// update changes the sites, and reports whether it did. It does not if the answers may belong to other files.
// A round that decides goes on nevertheless, because a gateway may be reloaded all the time.
func (r *round) update(ctx context.Context, change func(*sites)) bool {
	now := r.gateway.Moment()
	r.at.Released = r.at.Released && now.Released
	r.at.Edited = r.at.Edited || now.Edited
	reloaded := now.Load != r.at.Load || r.at.Switching || now.Switching

	r.mu.Lock()
	defer r.mu.Unlock()
	if ctx.Err() != nil || r.sites.load != r.at.Load || reloaded && !r.decides {
		return false
	}
	change(r.sites)
	return true
}

// noteAnswers records the answers of some sites, and returns those that fail.
func (r *round) noteAnswers(chosen []*siteState, answers []answer) []*siteState {
	var asked []*siteState
	for i, s := range chosen {
		s.skipped = r.decides && !answers[i].sent()
		if answers[i].sent() || answers[i].noFile {
			wasBlamed := s.standing == blamed
			r.sites.note(s, answers[i], r.at)
			r.recovered = r.recovered || wasBlamed && s.serves()
			asked = append(asked, s)
		}
	}
	return lists.Filter(asked, r.sites.fails)
}

// repeat asks those sites once more, each alone, whose failure would have consequences. It ends at the first that fails again.
func (r *round) repeat(ctx context.Context, failing []*siteState, opinions map[*siteState]Opinion) {
	r.mu.Lock()
	suspects := lists.Filter(failing, func(s *siteState) bool {
		next := r.sites.judge(s, r.at, opinions[s])
		return next != s.standing && (next == blamed || next == outageHere) || next == blamed && r.mayAcquit(s)
	})
	routes := r.sites.requestsFor(suspects, false)
	r.mu.Unlock()
	if len(suspects) == 0 || await.For(ctx, repeatPause) != nil {
		return
	}

	for i := range suspects {
		again, confirmed := r.pacer.ask(ctx, routes[i]), false
		if again.limited { // the first answer stands
			return
		}
		valid := r.update(ctx, func(*sites) { confirmed = len(r.noteAnswers(suspects[i:i+1], []answer{again})) > 0 })
		if confirmed || !valid {
			return
		}
	}
}

// mayAcquit reports whether this round shows a site without the changes that it has convicted.
// That can be a later round, because the first may begin before the node knows what was loaded.
func (r *round) mayAcquit(s *siteState) bool {
	return (r.decides || s.past != notBlamed) && r.at.Released && r.at.Cleared
}

// conclude gives the failing sites their standings.
func (r *round) conclude(failing []*siteState, opinions map[*siteState]Opinion) {
	m := r.sites
	news := r.decides || r.recovered
	for _, s := range lists.Filter(failing, m.fails) {
		was := s.standing
		s.standing = m.judge(s, r.at, opinions[s])
		if was == blamed && r.mayAcquit(s) {
			s.standing = excuse(opinions[s])
		}

		// An outage can also become known while further suspects are on trial.
		if blamedWrongly := was == blamed && (r.mayAcquit(s) || r.at.Returned && s.standing == outage); blamedWrongly {
			r.acquits = !r.recovered
		}
		if s.standing != was && r.at.Released && !r.at.Approved && s.established {
			m.noteBackendLacks(s)
		}
		news = news || s.standing != was
	}

	if r.decides {
		m.judged = true
		m.dropOldBlame()
	}
	if news && !m.settled {
		r.untested = m.untested()
	}
	if m.settle(r.at) || news {
		r.stored = m.encode()
	}
}
