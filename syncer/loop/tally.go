package loop

import (
	"fmt"
	"maps"
	"reflect"

	"github.com/gatesync/gatesync/manifest"
)

// This file counts the works. With the tally a question about the whole loop costs the
// same however many paths it works on.

// tally sums up the counts of all works.
type tally struct {
	activities [activities]int
	due        int                       // works whose next look others should wait for
	again      int                       // works that will be looked at again
	stuck      int                       // works that nothing waits for
	delayed    int                       // those of them that have a temporary name and wait
	unstored   int                       // works for whose content the blob store has no room
	pending    map[manifest.Revision]int // works that have yet to follow this revision
	awaited    map[uint32]int            // works that an operator waits for, by the mark since which
	polled     map[uint32]int            // those of them that wait for the next poll of their gateway
	unsent     pathQueue                 // local edits that could not be committed so far
	busy       pathQueue                 // stuck, with a reason
	failing    pathQueue                 // committed changes that cannot be written
	inUse      pathQueue                 // committed changes of other nodes that wait for a busy path
}

// count is what one work adds to the tally. The zero value adds nothing.
type count struct {
	pending                                           manifest.Revision // that the disk has yet to follow, 0: none
	since                                             uint32            // work.unsettledSince
	activity                                          activity
	due, again, stuck, awaited, unsent, busy, failing bool
	inUse, delayed, polled, unstored                  bool
}

// activity tells an operator what a work is about.
type activity uint8

const (
	noActivity activity = iota
	activityLooking
	activityOffering
	activityFollowing
	activities
)

func newTally() tally {
	return tally{
		pending: map[manifest.Revision]int{}, awaited: map[uint32]int{}, polled: map[uint32]int{},
		unsent: newPathQueue(manifest.Order{}), busy: newPathQueue(manifest.Order{}), failing: newPathQueue(manifest.Order{}),
		inUse: newPathQueue(manifest.Order{}),
	}
}

// count returns what w adds to the tally now.
func (w *work) count() count {
	stuck := w.stuck() || w.delayed()
	c := count{
		activity: activityFollowing, since: w.unsettledSince, again: w.again, stuck: stuck,
		due:     w.state == looking || w.state == lookDue && !stuck,
		awaited: !stuck || w.proposal.failed, unsent: w.proposal.failed,
		busy:    (stuck || w.trouble.rechecks > 0 || w.trouble.awaits != awaitsNobody) && w.trouble.why != "",
		failing: w.trouble.failing != "", delayed: w.delayed(), unstored: w.trouble.readFault == cannotStore,
		polled: !stuck && w.state == waiting && w.isOnTrial() && !w.delayed(),
	}
	switch {
	case w.state == lookDue, w.state == looking, w.seen():
		c.activity = activityLooking
	case w.state == proposed, w.delayed():
		c.activity = activityOffering
	}
	switch {
	case !stuck, c.failing:
		c.pending = w.news.pending
	case w.news.pending > 0:
		c.inUse = w.lacksChange()
	}
	return c
}

// followed returns the newest revision up to view for which no work is pending.
func (t *tally) followed(view manifest.Revision) manifest.Revision {
	for rev := range t.pending {
		view = min(view, rev-1)
	}
	return view
}

// replace takes another count of the path p instead of the last one.
func (t *tally) replace(p manifest.Path, was, is count) {
	if was == is {
		return
	}
	t.add(was, -1)
	t.add(is, 1)
	keep := func(q pathQueue, had, has bool) {
		switch {
		case has && !had:
			q.add(p)
		case had && !has:
			q.drop(p)
		}
	}
	keep(t.unsent, was.unsent, is.unsent)
	keep(t.busy, was.busy, is.busy)
	keep(t.failing, was.failing, is.failing)
	keep(t.inUse, was.inUse, is.inUse)
}

func (t *tally) add(c count, n int) {
	if c.activity == noActivity {
		return
	}
	t.activities[c.activity] += n
	for _, counts := range []struct {
		it  bool
		sum *int
	}{{c.due, &t.due}, {c.again, &t.again}, {c.stuck, &t.stuck}, {c.delayed, &t.delayed}, {c.unstored, &t.unstored}} {
		if counts.it {
			*counts.sum += n
		}
	}
	if c.awaited {
		addTo(t.awaited, c.since, n)
	}
	if c.polled {
		addTo(t.polled, c.since, n)
	}
	if c.pending > 0 {
		addTo(t.pending, c.pending, n)
	}
}

func addTo[K comparable](sums map[K]int, key K, n int) {
	if sums[key] += n; sums[key] == 0 {
		delete(sums, key)
	}
}

// touch notes that a work may change, so it has to be counted again.
func (m *workMap) touch(w *work) {
	if w != nil && !w.touched {
		w.touched = true
		m.touched = append(m.touched, w)
	}
}

// counted returns the tally of all works as they are now.
func (m *workMap) counted() *tally {
	for _, w := range m.touched {
		w.touched = false
		if w.dropped {
			continue
		}
		is := w.count()
		m.tally.replace(w.path, w.counted, is)
		w.counted = is
	}
	clear(m.touched)
	if m.touched = m.touched[:0]; cap(m.touched) > 1000 {
		m.touched = nil
	}
	return &m.tally
}

// Miscounted says which work or note is not counted as it is, for the tests; "": none.
func (l *Loop) Miscounted() (wrong string) {
	l.works.counted()
	sum := tally{pending: map[manifest.Revision]int{}, awaited: map[uint32]int{}, polled: map[uint32]int{}}
	for w := range l.works.each {
		if is := w.count(); is != w.counted {
			wrong = fmt.Sprintf("%q was counted as %+v and is %+v", w.path, w.counted, is)
		}
		sum.add(w.counted, 1)
	}
	for f := range l.works.backlog.all {
		sum.add(f.count(), 1)
	}
	t := l.works.tally
	if wrong == "" && (t.activities != sum.activities || t.due != sum.due || t.again != sum.again || t.stuck != sum.stuck ||
		t.unstored != sum.unstored || !maps.Equal(t.pending, sum.pending) || !maps.Equal(t.awaited, sum.awaited)) {
		wrong = fmt.Sprintf("the tally is %+v and should be %+v", t, sum)
	}
	if err := l.outbox.Check(func(p manifest.Path) bool { return l.works.byPath[p] != nil }); err != nil {
		wrong = err.Error()
	}
	if kept := l.noteSum(); len(l.notes.byPath)+len(kept.notes)+len(kept.localLinks)+len(kept.retiring) == 0 {
		return wrong
	}
	if kept, is := l.noteSum(), l.notes.computeSum(l.anc, l.view.Manifest); !reflect.DeepEqual(kept, is) {
		wrong = fmt.Sprintf("the sum of the notes is %+v and should be %+v", kept, is)
	}
	return wrong
}
