package report

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/periodic"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/report/public"
	"github.com/gatesync/gatesync/node/status"
)

// diagnoseInterval is how often the daemon diagnoses itself for its log.
const diagnoseInterval = 10 * time.Second

// LogFindings logs each problem and warning when it has lasted, and again when it has ended.
// It also keeps the findings in this node's hellos current. It runs until ctx ends.
func (r *Report) LogFindings(ctx context.Context, logger *slog.Logger) error {
	log := findingLog{logger: logger}
	// Begin at a tick of the shared clock, so that the first two diagnoses are a whole interval apart.
	_ = await.For(ctx, periodic.UntilNext(diagnoseInterval)) // Every notices the end of ctx
	periodic.Every(ctx, diagnoseInterval, func() {
		s := r.Diagnosed(ctx)
		if ctx.Err() == nil {
			log.update(ctx, certainFindings(public.Status(s, time.Now())))
			r.share(s.Findings)
		}
	})
	return nil
}

// Diagnosed returns the status with its findings. It asks no other node, and does not add up the files.
func (r *Report) Diagnosed(ctx context.Context) status.Status {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	s := r.status(ctx, false)
	s.Findings = diagnosis.Diagnose(s, time.Now())
	return s
}

// certainFindings leaves out what a node cannot know without asking. An observer does not hear most
// other observers, so only the members of Raft log that one is down.
func certainFindings(s status.Status) []diagnosis.Finding {
	const observer = string(cluster.Follower)
	return slices.DeleteFunc(slices.Clone(s.Findings), func(f diagnosis.Finding) bool {
		return s.Node.Role == observer && f.Code == diagnosis.MemberDown &&
			slices.ContainsFunc(s.Members, func(m status.MemberStatus) bool { return m.Name == f.Member && m.Role == observer })
	})
}

// findingKey identifies a finding while its texts change.
type findingKey struct {
	code         diagnosis.Code
	tree, member string
}

func (k findingKey) attrs() []slog.Attr {
	return withValues(slog.String("code", string(k.code)), slog.String("tree", k.tree), slog.String("member", k.member))
}

func withValues(all ...slog.Attr) []slog.Attr {
	return slices.DeleteFunc(all, func(a slog.Attr) bool { return a.Value.String() == "" })
}

// findingLog logs a finding once two diagnoses in a row have it, so an election or a restart
// of another node causes no line.
type findingLog struct {
	logger *slog.Logger
	logged map[findingKey]bool // has each finding of the last diagnosis
}

func (l *findingLog) update(ctx context.Context, findings []diagnosis.Finding) {
	now := map[findingKey]bool{}
	for _, f := range findings {
		key := findingKey{f.Code, f.Tree, f.Member}
		if _, double := now[key]; double || f.Severity == diagnosis.Note {
			continue
		}
		logged, lasted := l.logged[key]
		now[key] = lasted
		if lasted && !logged {
			level := slog.LevelInfo
			if f.Severity == diagnosis.Problem {
				level = slog.LevelWarn
			}
			more := withValues(slog.String("detail", f.Detail), slog.String("command", f.Command), slog.String("on", f.On))
			l.logger.LogAttrs(ctx, level, f.Headline(), append(key.attrs(), more...)...)
		}
	}
	for key, logged := range l.logged {
		if _, lasts := now[key]; logged && !lasts {
			l.logger.LogAttrs(ctx, slog.LevelInfo, "resolved", key.attrs()...)
		}
	}
	l.logged = now
}
