package overview

import (
	"context"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/doctor"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Source answers questions about one node.
type Source interface {
	Status(ctx context.Context) (status.Status, error) // with the last hour
	Held(ctx context.Context) ([]*pb.HeldItem, error)
	Conflicts(ctx context.Context) ([]*pb.Conflict, error)
	Latest(ctx context.Context, limit int) ([]manifest.Commit, error) // newest first
}

// Remark is something that a caller adds to the findings (see Gatherer.Advise).
type Remark struct {
	Severity doctor.Severity
	Subject  string // "tree server"; "" for the node and the cluster
	Text     string
}

// Overview is everything that the page and `gatesync top` show.
type Overview struct {
	At      time.Time
	Status  status.Status
	Verdict Verdict
	Remarks []Remark // of Gatherer.Advise
	Waiting []Waiting
	Latest  []Revision
	Release *Release // nil if the newest revisions have none
}

// maxRevisions is how many revisions an Overview has.
const maxRevisions = 12

// Gatherer builds an Overview from the answers of a Source.
type Gatherer struct {
	Source Source
	Advise func(status.Status, time.Time) []Remark // adds to the findings; may be nil

	seen     uint64 // revision of latest
	latest   []Revision
	releases releaseTracker
}

// Gather asks the source and judges.
func (g *Gatherer) Gather(ctx context.Context) (*Overview, error) {
	s, err := g.Source.Status(ctx)
	if err != nil {
		return nil, err
	}
	var held []*pb.HeldItem
	var conflicts []*pb.Conflict
	if slices.ContainsFunc(s.Trees, func(t status.TreeStatus) bool { return t.Held+t.Conflicts+t.Rejected > 0 }) {
		if held, err = g.Source.Held(ctx); err != nil {
			return nil, err
		}
		if conflicts, err = g.Source.Conflicts(ctx); err != nil {
			return nil, err
		}
	}
	if s.Revision != g.seen || g.latest == nil { // a revision may have very many paths
		commits, err := g.Source.Latest(ctx, maxRevisions)
		if err != nil {
			return nil, err
		}
		if err := g.releases.follow(ctx, g.Source, commits); err != nil {
			return nil, err
		}
		g.seen, g.latest = s.Revision, make([]Revision, len(commits))
		for i, c := range commits {
			g.latest[i] = RevisionOf(c)
		}
	}
	o := &Overview{At: time.Now(), Status: s, Waiting: waiting(s, held, conflicts), Latest: named(g.latest, s.Members)}
	o.Release = g.releases.judge(s)
	for _, t := range s.Trees {
		markImport(o.Latest, t)
	}
	o.Status.Findings = diagnosis.Diagnose(s, o.At)
	if g.Advise != nil {
		o.Remarks = g.Advise(s, o.At)
	}
	o.Verdict = verdictOf(s, o.Findings())
	return o, nil
}

// Findings returns what needs attention: the findings of the diagnosis, and then the remarks.
func (o *Overview) Findings() []status.Finding {
	return slices.Concat(diagnosis.Condense(o.Status, o.diagnosed()), findingsOf(o.Remarks))
}

func (o *Overview) diagnosed() []status.Finding {
	if o.Status.Findings == nil { // no Gatherer has made this Overview
		return diagnosis.Diagnose(o.Status, o.At)
	}
	return o.Status.Findings
}
