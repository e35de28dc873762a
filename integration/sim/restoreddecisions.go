package sim

import (
	"bytes"
	"cmp"
	"encoding/pem"
	"fmt"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/syncer/rules"
)

// This file has the commands of operators that a restore can lose. Their members are machines that the simulator does not run.

const year = 365 * 24 * time.Hour

// authority returns a CA that is good enough for the machine, which only compares certificates.
func authority(name string) *pb.Authority {
	return &pb.Authority{CertPem: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: []byte(name)}), KeyPem: []byte(name)}
}

// peers lists the members that the simulator runs.
func (n *node) peers() []cluster.Member {
	return lists.Filter(n.machine.Members(), func(m cluster.Member) bool { return m.Role != cluster.Follower })
}

// decide commits a command, with the present time unless it has one.
func (w *world) decide(cmd *pb.Command) {
	cmd.TimeNs = cmp.Or(cmd.GetTimeNs(), w.now.UnixNano())
	w.trace("decided: %v", cmd)
	w.append(record{cmd: command(cmd)})
}

// operatorDecides commits one random decision.
func (w *world) operatorDecides() {
	state := w.oracle.machine.Decisions()
	unique := fmt.Sprint(w.now.UnixNano())
	digest := manifest.DigestOf([]byte(unique))
	target := fmt.Sprint("dmz", w.rng.IntN(2))
	token, hasToken := someOf(w, w.oracle.machine.Tokens(w.now.UnixNano()))
	member, hasMember := someOf(w, lists.Filter(state.Members, func(m cluster.Member) bool { return m.Role == cluster.Follower }))

	cmd := &pb.Command{}
	switch choice := w.rng.IntN(12); {
	case choice == 0 && hasToken:
		cmd.Do = &pb.Command_RevokeToken{RevokeToken: &pb.RevokeToken{Id: token.ID}}
	case choice <= 2 && hasToken:
		joiner := &pb.Member{Id: "m-" + unique, Name: "m-" + unique, Key: unique, Follower: true, Format: machine.MaxFormat}
		secret := manifest.DigestOf([]byte(token.ID))
		cmd.Do = &pb.Command_UseToken{UseToken: &pb.UseToken{Id: token.ID, SecretDigest: secret[:], Member: joiner}}
	case choice == 3 && hasMember:
		cmd.Do = &pb.Command_RemoveMember{RemoveMember: &pb.RemoveMember{Id: string(member.ID), Untrusted: w.chance(0.3)}}
	case choice <= 4:
		put := &pb.PutToken{Id: unique, SecretDigest: digest[:], ExpiresNs: w.now.Add(year).UnixNano(), Uses: 1 + w.rng.Uint32N(2)}
		cmd.Do = &pb.Command_PutToken{PutToken: put}
	case choice == 5:
		put := &pb.PutSecret{JoinKey: digest[:], MemberKey: digest[:], OverlapNs: w.rng.Int64N(2) * int64(year)}
		cmd.Do = &pb.Command_PutSecret{PutSecret: put}
	case choice == 6:
		cmd.Do = &pb.Command_RevokeSecrets{RevokeSecrets: &pb.RevokeSecrets{}}
	case choice == 7:
		w.replaceCA(unique)
		return
	case choice == 8:
		cmd.Do = &pb.Command_PutTarget{PutTarget: &pb.PutTarget{Name: target, Address: target + ":" + unique, Delete: "held"}}
	case choice == 9:
		cmd.Do = &pb.Command_RemoveTarget{RemoveTarget: &pb.RemoveTarget{Name: target}}
	default:
		cmd.Do = &pb.Command_PutRules{PutRules: w.changedRules(state, unique)}
	}
	w.decide(cmd)
}

func someOf[T any](w *world, items []T) (item T, ok bool) {
	if len(items) == 0 {
		return item, false
	}
	return items[w.rng.IntN(len(items))], true
}

// changedRules adds a value to a list, or replaces a single one.
func (w *world) changedRules(state machine.Decisions, unique string) *pb.PutRules {
	was := rules.Find(state.Rules.GetTrees(), treeName)
	set := rules.FromProto(was.GetRules())
	if w.chance(0.5) {
		set[rules.URLs] = append(set[rules.URLs], unique)
	} else {
		set[rules.Step] = []string{unique}
	}
	return &pb.PutRules{Tree: treeName, Id: unique, Expected: was.GetVersion(), Rules: set.Proto()}
}

func (w *world) replaceCA(name string) {
	w.decide(&pb.Command{Do: &pb.Command_PutAuthority{PutAuthority: &pb.PutAuthority{Authority: authority(name)}}})
	w.leaderUsesCA()
	w.leaderDropsCA()
}

func (w *world) leaderUsesCA() {
	if a := w.oracle.machine.Authorities(); a.Incoming {
		w.decide(&pb.Command{Do: &pb.Command_UseAuthority{UseAuthority: &pb.UseAuthority{Fingerprint: a.Also.Fingerprint}}})
	}
}

func (w *world) leaderDropsCA() {
	if a := w.oracle.machine.Authorities(); a.Also != nil {
		w.decide(&pb.Command{Do: &pb.Command_DropAuthority{DropAuthority: &pb.DropAuthority{Fingerprint: a.Also.Fingerprint}}})
	}
}

// checkDecisions compares the cluster with the old logs, and with the commands that were given after the restore.
func (r *restore) checkDecisions(since []record) {
	r.leaderDropsCA()
	now := r.oracle.machine.Decisions()
	for _, back := range r.away {
		r.checkAccess(back.old, now)
	}

	newest := r.newestOldLog().Decisions()
	wantCA, wantRules := newest.NewestCA.GetCertPem(), rules.Of(newest.Rules, treeName)
	wantTargets := map[string]string{}
	for _, t := range newest.Targets {
		wantTargets[t.Name] = t.Address
	}

	for _, rec := range lists.Filter(since, func(rec record) bool { return machine.OutcomeErr(rec.out) == nil }) {
		switch do := rec.cmd.GetDo().(type) {
		case *pb.Command_PutAuthority:
			wantCA = do.PutAuthority.GetAuthority().GetCertPem()
		case *pb.Command_PutTarget:
			wantTargets[do.PutTarget.GetName()] = do.PutTarget.GetAddress()
		case *pb.Command_RemoveTarget:
			delete(wantTargets, do.RemoveTarget.GetName())
		case *pb.Command_PutRules:
			set := rules.FromProto(do.PutRules.GetRules())
			wantRules[rules.URLs] = lists.AppendNew(wantRules[rules.URLs], set[rules.URLs]...)
			if set.Value(rules.Step) == do.PutRules.GetId() {
				wantRules[rules.Step] = set[rules.Step]
			}
		}
	}

	if !bytes.Equal(now.Authorities.Signing.Cert, wantCA) {
		r.fail("the cluster signs with\n%s\nand the newest CA is\n%s", now.Authorities.Signing.Cert, wantCA)
	}
	hasOtherTarget := slices.ContainsFunc(now.Targets, func(t cluster.Target) bool { return wantTargets[t.Name] != t.Address })
	if hasOtherTarget || len(now.Targets) != len(wantTargets) {
		r.fail("the targets are %v, and the last decisions give %v", now.Targets, wantTargets)
	}
	got := rules.Of(now.Rules, treeName)
	hasAllURLs := slices.Equal(slices.Sorted(slices.Values(got[rules.URLs])), slices.Sorted(slices.Values(wantRules[rules.URLs])))
	if !hasAllURLs || got.Value(rules.Step) != wantRules.Value(rules.Step) {
		r.fail("the rules are %v, and the last decisions give %v", got, wantRules)
	}
}

// checkAccess checks that the cluster admits nobody whom an old log has kept out, and each of its members that nobody has removed.
func (r *restore) checkAccess(old *machine.Machine, now machine.Decisions) {
	was, at := old.Decisions(), r.now.UnixNano()
	for _, id := range lists.Without(was.Removed, now.Removed) {
		r.fail("%s was removed, and may enter again", id)
	}
	for _, m := range was.Members {
		mayEnter := cluster.Contains(now.Members, m.ID) || cluster.Contains(now.Forgotten, m.ID)
		if !mayEnter && !slices.Contains(now.Removed, string(m.ID)) {
			r.fail("%s was a member, and cannot return", m.ID)
		}
	}

	for _, t := range r.oracle.machine.Tokens(at) {
		isOlder := t.Expires < r.today.now.Add(year).UnixNano()
		before, wasOpen := lists.Find(old.Tokens(at), func(o machine.Token) bool { return o.ID == t.ID })
		if isOlder && (!wasOpen || len(t.UsedBy) < len(before.UsedBy)) {
			r.fail("token %s admits more nodes than before the restore", t.ID)
		}
	}

	for _, before := range was.Secrets.GetSecrets() {
		isSame := func(s *pb.StoredSecret) bool { return bytes.Equal(s.GetJoinKey(), before.GetJoinKey()) }
		is, _ := lists.Find(now.Secrets.GetSecrets(), isSame)
		if machine.SecretErr(before, at) != nil && machine.SecretErr(is, at) == nil {
			r.fail("secret %.4x had ended, and works again", before.GetJoinKey())
		}
	}
}

// newestOldLog returns the longest log that an intact node had.
func (r *restore) newestOldLog() *machine.Machine {
	return slices.MaxFunc(r.away, func(a, b returning) int { return cmp.Compare(a.records, b.records) }).old
}
