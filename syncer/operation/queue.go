package operation

import "slices"

// ID identifies a request in its Queue.
type ID uint64

type request struct {
	id                ID
	kind              Kind
	running, canceled bool
}

// Queue has the requests of one tree that run or wait. The zero value is empty.
type Queue struct {
	last     ID
	requests []request // by rank, and then by age
}

// Decision is a change of one request. Treatment is Runs if it starts now, Refused if it never will, and
// Cancels if it runs and has to stop. By is the cause of the last two.
type Decision struct {
	ID        ID
	Kind      Kind
	Treatment Treatment
	By        Kind
}

// rank orders the requests that wait.
func rank(k Kind) int {
	switch k {
	case Failover:
		return 0
	case Rescue:
		return 1
	case Copy:
		return 3
	}
	return 2
}

// Add adds a request. Next decides about it.
func (q *Queue) Add(k Kind) ID {
	q.last++
	q.requests = append(q.requests, request{id: q.last, kind: k})
	slices.SortStableFunc(q.requests, func(a, b request) int { return rank(a.kind) - rank(b.kind) })
	return q.last
}

// End removes a request that has ended, or that its caller has given up.
func (q *Queue) End(id ID) {
	q.requests = slices.DeleteFunc(q.requests, func(r request) bool { return r.id == id })
}

// Next returns the decisions that are due in a state of the tree. Call it after each Add and End.
func (q *Queue) Next(state Kind) (due []Decision) {
	for i := 0; i < len(q.requests); i++ {
		r := q.requests[i]
		if r.running {
			continue
		}
		if by, refused := q.Refuses(state, r.kind); refused {
			due = append(due, Decision{ID: r.id, Kind: r.kind, Treatment: Refused, By: by})
			q.End(r.id)
			i--
			continue
		}
		free := true
		for j := range q.requests {
			first := &q.requests[j]
			treatment := Decide(first.kind, r.kind)
			if treatment == Runs || j >= i && !first.running {
				continue
			}

			free = false
			if treatment == Cancels && first.running && !first.canceled {
				first.canceled = true
				due = append(due, Decision{ID: first.id, Kind: first.kind, Treatment: Cancels, By: r.kind})
			}
		}

		q.requests[i].running = free
		if free {
			due = append(due, Decision{ID: r.id, Kind: r.kind, Treatment: Runs})
		}
	}
	return due
}

// Refuses reports whether a request would be refused now, and because of what.
func (q *Queue) Refuses(state, k Kind) (by Kind, refused bool) {
	for _, first := range q.requests {
		if first.running && Decide(first.kind, k) == Refused {
			return first.kind, true
		}
	}
	return state, Decide(state, k) == Refused
}

// Current returns the operation that runs, or else state. It leaves out Copy, which delays no other.
func (q *Queue) Current(state Kind) Kind {
	for _, r := range q.requests {
		if r.running && r.kind != Copy {
			return r.kind
		}
	}
	return state
}
