package wire

import (
	"slices"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// Encode returns the message for a summary, or nil for none.
func Encode(s *artifact.Summary) *pb.Artifacts {
	if s == nil {
		return nil
	}
	m := &pb.Artifacts{Silent: s.Silent, Items: lists.Map(s.Items, EncodeItem), WrittenBack: s.WrittenBack, Abstains: s.Abstains}
	m.Claimed = lists.Map(s.Claimed, encodePath)
	m.Offered = lists.Map(s.Offered, encodePath)
	m.SavedApis = lists.Map(s.SavedAPIs, encodePath)
	m.Rereads = lists.Map(s.Rereads, encodeReread)
	m.Outages = lists.Map(s.Outages, encodeOutage)
	m.Successors = lists.Map(s.Successors, encodeSuccessor)
	m.Unsent = lists.Map(s.Unsent, encodeUnsent)
	m.Halves = lists.Map(s.Halves, encodeHalf)
	if v := s.Versions; v != nil {
		m.Versions = &pb.Versions{Obstacle: plain(v.Obstacle), Configured: lists.Map(v.Configured, plain), Retires: v.Retires}
	}
	if s.TellsLacks {
		m.Lacks = encodeLacks(s)
	}
	return m
}

// EncodeItem returns the message for the state of one file.
func EncodeItem(it artifact.Item) *pb.Artifact {
	isUnreturned := it.State == artifact.Failed
	if isUnreturned { // version 1.3.0 fails a wait only for the state that it knows
		it.State = artifact.Undone
	}

	return &pb.Artifact{
		Path: []byte(it.Path), State: string(it.State), Revision: uint64(it.Revision), Why: it.Why, Advice: it.Advice, Output: it.Output,
		Blameless: it.Blameless, AwaitsDeletion: it.AwaitsDeletion, Unreturned: isUnreturned, Retried: it.IsRetried,
		AdvisesRevert: it.AdvisesRevert, Cause: it.Cause, Sticks: it.Sticks,
	}
}

// maxText bounds each text of another node, in bytes.
const maxText = 1024

func plain(text string) string { return cluster.PlainText(text, maxText) }

// Decode returns the summary in a message, which may be nil. It has no counts and no remedy. Its texts can be printed.
func Decode(m *pb.Artifacts) artifact.Summary {
	outages := lists.Map(atMost(m.GetOutages(), artifact.MaxLacks), decodeOutage)
	return artifact.Summary{
		Silent:       plain(m.GetSilent()),
		Abstains:     m.GetAbstains(),
		Items:        lists.Map(atMost(m.GetItems(), artifact.MaxItems), DecodeItem),
		WrittenBack:  lists.Map(atMost(m.GetWrittenBack(), artifact.MaxWrittenBack), plain),
		Claimed:      lists.Map(atMost(m.GetClaimed(), artifact.MaxWrittenBack), decodePath),
		Offered:      lists.Map(atMost(m.GetOffered(), artifact.MaxWrittenBack), decodePath),
		SavedAPIs:    lists.Map(atMost(m.GetSavedApis(), artifact.MaxWrittenBack), decodePath),
		Rereads:      lists.Map(atMost(m.GetRereads(), artifact.MaxRereads), decodeReread),
		Outages:      outages,
		TellsLacks:   m.GetLacks() != nil,
		Lacks:        decodeLacks(m.GetLacks(), outages),
		FirstAwaited: lists.Map(atMost(m.GetLacks().GetAwaited(), artifact.MaxLacks), decodePath),
		Placed:       manifest.Revision(m.GetLacks().GetPlaced()),
		Successors:   lists.Map(atMost(m.GetSuccessors(), artifact.MaxLacks), decodeSuccessor),
		Unsent:       lists.Map(atMost(m.GetUnsent(), artifact.MaxLacks), decodeUnsent),
		Halves:       lists.Map(atMost(m.GetHalves(), artifact.MaxLacks), decodeHalf),
		Versions:     decodeVersions(m.GetVersions()),
	}
}

func decodeVersions(m *pb.Versions) *artifact.Versions {
	if m == nil {
		return nil
	}
	configured := lists.Map(atMost(m.GetConfigured(), artifact.MaxLacks), plain)
	return &artifact.Versions{Obstacle: plain(m.GetObstacle()), Configured: configured, Retires: m.GetRetires()}
}

func atMost[T any](all []T, limit int) []T { return all[:min(len(all), limit)] }

func encodePath(p manifest.Path) []byte { return []byte(p) }

func decodePath(p []byte) manifest.Path { return manifest.Path(atMost(p, maxText)) }

func encodeReread(r artifact.Reread) *pb.Reread {
	return &pb.Reread{Tenant: plain(r.Tenant), Revision: uint64(r.Revision), Told: r.Told, Fails: r.Fails}
}

func decodeReread(m *pb.Reread) artifact.Reread {
	return artifact.Reread{Tenant: m.GetTenant(), Revision: manifest.Revision(m.GetRevision()), Told: m.GetTold(), Fails: m.GetFails()}
}

func encodeOutage(o artifact.Outage) *pb.Outage {
	return &pb.Outage{Path: []byte(o.Path), Digest: o.Digest, Earlier: []byte(o.Earlier)}
}

func decodeOutage(m *pb.Outage) artifact.Outage {
	return artifact.Outage{Path: manifest.Path(m.GetPath()), Digest: m.GetDigest(), Earlier: manifest.Path(m.GetEarlier())}
}

func encodeLacks(s *artifact.Summary) *pb.LackedArtifacts {
	m := &pb.LackedArtifacts{Awaited: lists.Map(s.FirstAwaited, encodePath), Placed: uint64(s.Placed)}
	for _, l := range s.Lacks {
		if l.Ran {
			l.Revision = 0
		}
		m.Paths = append(m.Paths, []byte(l.Path))
		m.Revisions = append(m.Revisions, uint64(l.Revision))
		m.Unserved = append(m.Unserved, l.HasNoVersion)
	}
	return m
}

// decodeLacks takes each lack of an older version for the loss of a service, which counts most against its gateway.
func decodeLacks(m *pb.LackedArtifacts, outages []artifact.Outage) (lacks []artifact.Lack) {
	for i, encoded := range atMost(m.GetPaths(), artifact.MaxLacks) {
		p := decodePath(encoded)
		l := artifact.Lack{Path: string(p)}
		if i < len(m.GetRevisions()) {
			l.Revision = manifest.Revision(m.GetRevisions()[i])
		}

		l.Ran = l.Revision == 0
		l.HasNoVersion = i < len(m.GetUnserved()) && m.GetUnserved()[i]
		l.LostBeside = slices.ContainsFunc(outages, func(o artifact.Outage) bool { return o.Path == p && o.IsBeside() })
		lacks = append(lacks, l)
	}
	return lacks
}

func encodeSuccessor(s artifact.Successor) *pb.Successor {
	return &pb.Successor{Path: encodePath(s.Path), Application: plain(s.Application)}
}

func decodeSuccessor(m *pb.Successor) artifact.Successor {
	return artifact.Successor{Path: decodePath(m.GetPath()), Application: plain(m.GetApplication())}
}

func encodeUnsent(u artifact.Unsent) *pb.UnsentEdit {
	return &pb.UnsentEdit{Path: encodePath(u.Path), Held: u.IsHeld, AwaitsStart: u.AwaitsStart, AwaitsSuccessor: u.AwaitsSuccessor}
}

func decodeUnsent(m *pb.UnsentEdit) artifact.Unsent {
	return artifact.Unsent{
		Path: decodePath(m.GetPath()), IsHeld: m.GetHeld(), AwaitsStart: m.GetAwaitsStart(), AwaitsSuccessor: m.GetAwaitsSuccessor(),
	}
}

// maxClaims bounds the claims of one file in a heartbeat.
const maxClaims = 16

func encodeHalf(h artifact.Half) *pb.HalfChange {
	return &pb.HalfChange{
		Path: encodePath(h.Path), Deletion: h.IsDeletion, Claims: lists.Bytes(atMost(h.Claims, maxClaims)),
		Refused: h.IsRefused, Unreadable: h.IsUnreadable, Unserved: h.IsUnserved,
	}
}

func decodeHalf(m *pb.HalfChange) artifact.Half {
	return artifact.Half{
		Path: decodePath(m.GetPath()), IsDeletion: m.GetDeletion(),
		Claims:    lists.Map(atMost(m.GetClaims(), maxClaims), func(claim []byte) string { return string(atMost(claim, maxText)) }),
		IsRefused: m.GetRefused(), IsUnreadable: m.GetUnreadable(), IsUnserved: m.GetUnserved(),
	}
}

// DecodeItem is Decode for one file.
func DecodeItem(m *pb.Artifact) artifact.Item {
	state := artifact.State(plain(m.GetState()))
	if m.GetUnreturned() {
		state = artifact.Failed
	}

	return artifact.Item{
		Path: string(m.GetPath()[:min(len(m.GetPath()), maxText)]), State: state,
		Revision: manifest.Revision(m.GetRevision()), Why: plain(m.GetWhy()), Advice: plain(m.GetAdvice()), Output: plain(m.GetOutput()),
		Blameless: m.GetBlameless(), AwaitsDeletion: m.GetAwaitsDeletion(), IsRetried: m.GetRetried(),
		AdvisesRevert: m.GetAdvisesRevert(), Cause: plain(m.GetCause()), Sticks: m.GetSticks(),
	}
}
