package report

import (
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Each hello has the findings, so they are few and short.
const (
	maxSharedFindings = 3
	maxSharedText     = 512 // bytes
)

// share makes the hellos carry the most urgent of this node's findings.
func (r *Report) share(findings []status.Finding) {
	findings = diagnosis.ForOthers(findings)
	r.shared.Store(new(lists.Map(findings[:min(len(findings), maxSharedFindings)], encodeFinding)))
}

func (r *Report) sharedFindings() []*pb.SharedFinding {
	if shared := r.shared.Load(); shared != nil {
		return *shared
	}
	return nil
}

func encodeFinding(f status.Finding) *pb.SharedFinding {
	return &pb.SharedFinding{
		Code: string(f.Code), Severity: string(f.Severity), Tree: f.Tree, Command: f.Command, On: f.On,
		Title:  text.LinesWithin(f.Title, maxSharedText),
		Detail: text.LinesWithin(f.Detail, maxSharedText),
		Advice: text.LinesWithin(f.Advice, maxSharedText),
	}
}

func decodeFinding(f *pb.SharedFinding) status.Finding {
	severity := diagnosis.Warning // also for one that only a newer version knows
	if sent := diagnosis.Severity(f.GetSeverity()); sent == diagnosis.Problem || sent == diagnosis.Note {
		severity = sent
	}
	return status.Finding{
		Code: status.Code(f.GetCode()), Severity: severity, Tree: f.GetTree(), Title: f.GetTitle(), Detail: f.GetDetail(),
		Command: f.GetCommand(), On: f.GetOn(), Advice: f.GetAdvice(),
	}
}
