package notify

import (
	"cmp"
	"slices"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/public"
)

// Subject is a finding with the node that it is about. Node is empty for the whole cluster.
type Subject struct {
	diagnosis.Finding
	Node string `json:"node,omitempty"`
}

// key identifies a finding while its texts change, whichever node reports it.
func (s Subject) key() string {
	code := s.Code
	if scope := diagnosis.TraitsOf(code).Scope; scope == diagnosis.OfCluster || scope == diagnosis.OfMember {
		code = diagnosis.TopicOf(code) // two nodes may name one cause differently
	}
	return string(code) + "/" + s.Node + "/" + s.Tree
}

// maxDetail bounds the detail of a finding in bytes.
const maxDetail = 1000

// ownFindings returns the problems and warnings that a member reports to the sender. The sender judges
// the quorum and the other members itself.
func ownFindings(all []diagnosis.Finding) []diagnosis.Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f diagnosis.Finding) bool {
		own := f.Member == "" && !diagnosis.SameTopic(f.Code, diagnosis.NoQuorum) || f.Code == diagnosis.MemberShare
		return !own || f.Severity == diagnosis.Note
	})
}

// observation is what one round of polls has found.
type observation struct {
	present map[string]Subject // by key
	silent  map[string]bool    // names of the members that have not answered the poll
	down    map[string]bool    // names of those that are not alive
}

// add records a finding that the node reporter has made.
func (o observation) add(f diagnosis.Finding, reporter string) {
	if f.Severity == diagnosis.Note || f.Code == diagnosis.NotifyFailing {
		return
	}
	s := Subject{Finding: f}
	if diagnosis.TraitsOf(f.Code).Scope != diagnosis.OfCluster {
		s.Node = cmp.Or(f.Member, reporter)
	}
	if s.Command != "" {
		s.On = cmp.Or(s.On, reporter)
	}
	s.Detail = shorten(s.Detail, maxDetail)
	if _, known := o.present[s.key()]; !known {
		o.present[s.key()] = s
	}
}

// unknown reports whether the absence of a finding says nothing, because its node is silent.
func (o observation) unknown(s Subject) bool {
	switch {
	case diagnosis.SameTopic(s.Code, diagnosis.MemberDown):
		return false
	case s.Member != "": // the sender judges that itself
		return o.down[s.Node]
	}
	return o.silent[s.Node]
}

// observe combines the sender's own view with the replies of the members. The summaries stand in for
// a live member that cannot be polled, such as one with an older release.
func observe(v View, replies []reply) observation {
	o := observation{present: map[string]Subject{}, silent: map[string]bool{}, down: map[string]bool{}}
	for _, r := range replies {
		o.silent[r.member.Name], o.down[r.member.Name] = !r.answered, !r.member.Alive
	}
	for _, f := range v.Findings {
		if !diagnosis.IsSecondHand(f) || o.silent[f.Member] {
			o.add(f, v.Name)
		}
	}
	for _, r := range replies {
		for _, f := range r.Findings {
			if !r.Public {
				f = public.Finding(f)
			}
			o.add(f, r.member.Name)
		}
	}
	return o
}
