package leader

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/gatesync/gatesync/cluster"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/raftstore/term"
)

// CAMember is the state of a member's certificates, as last reported.
type CAMember struct {
	Name   string
	Alive  bool
	Trusts []string // fingerprints of the CAs that it trusts
	Issuer string   // fingerprint of the CA that signed its certificate
}

// caStep is the next step while one CA replaces another.
type caStep int

const (
	caNothing caStep = iota
	caUse            // all members trust the new CA, so it may sign
	caDrop           // all members have a certificate of the new CA, so the old one can go
)

// NextCAStep returns the next step of a CA's replacement. It also returns the names of
// the members that the replacement waits for: living ones in waits, others in dead.
//
// A new CA may sign once all living members trust it. The others find their way back by
// the cross certificate, with which the old CA vouches for the new one, and then learn of
// the new CA. Without a cross certificate, the step waits for them, too.
//
// The old CA is dropped once all members have a certificate of the new one, including
// members that are down. A member whose certificate is of a dropped CA has to join again.
func NextCAStep(a machine.Authorities, members []CAMember) (step caStep, waits, dead []string) {
	if a.Also == nil || len(members) == 0 {
		return caNothing, nil, nil
	}
	step = caDrop
	ready := func(m CAMember) bool { return m.Issuer == a.Signing.Fingerprint }
	if a.Incoming {
		step = caUse
		ready = func(m CAMember) bool { return slices.Contains(m.Trusts, a.Also.Fingerprint) }
	}
	for _, m := range members {
		switch {
		case ready(m):
		case m.Alive:
			waits = append(waits, m.Name)
		default:
			dead = append(dead, m.Name)
		}
	}
	bridged := a.Incoming && len(a.Also.Cross) > 0
	if len(waits) > 0 || len(dead) > 0 && !bridged {
		return caNothing, waits, dead
	}
	return step, nil, dead
}

// caLog is what CARotation needs of the log.
type caLog interface {
	term.Log
	Authorities() machine.Authorities
	applierLog
}

// CARotation replaces the CA step by step. Each step follows from the log and from what
// the members say, so a later leader can go on in the middle.
type CARotation struct {
	Self   cluster.NodeID
	Log    caLog
	Certs  func() []CAMember
	Logger *slog.Logger
}

// Run works until ctx ends.
func (r *CARotation) Run(ctx context.Context) error {
	const failure = "the next step of the CA's replacement failed; trying again"
	return term.Each(ctx, r.Self, r.Log, time.Now, whileLeading(0, r.step, r.Logger, slog.LevelWarn, failure))
}

func (r *CARotation) step(ctx context.Context) error {
	a := r.Log.Authorities()
	if a.Also == nil {
		return nil
	}
	step, _, dead := NextCAStep(a, r.Certs())
	cmd := &pb.Command{}
	switch step {
	case caUse:
		cmd.Do = &pb.Command_UseAuthority{UseAuthority: &pb.UseAuthority{Fingerprint: a.Also.Fingerprint}}
	case caDrop:
		cmd.Do = &pb.Command_DropAuthority{DropAuthority: &pb.DropAuthority{Fingerprint: a.Also.Fingerprint}}
	default:
		return nil
	}
	if err := commitAsLeader(ctx, r.Log, cmd); err != nil {
		return err
	}
	if step == caUse {
		r.Logger.Info("the new CA signs from now on; every node renews its certificate", "ca", a.Also.Fingerprint, "down", dead)
	} else {
		r.Logger.Info("the old CA is not trusted any more", "ca", a.Also.Fingerprint)
	}
	return nil
}
