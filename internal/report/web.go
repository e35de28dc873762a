package report

import (
	"context"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/trees"
	"github.com/gatesync/gatesync/internal/web"
	"github.com/gatesync/gatesync/raftstore/machine"
)

// State implements web.Source. Unlike status it costs nothing per file.
func (r *Report) State() web.State {
	ctx, cancel := context.WithTimeout(context.Background(), statusTimeout)
	defer cancel()
	answers := r.askTrees(ctx)
	blobs := r.Blobs.Stats()
	scrubbed, scrubs := r.Scrubber.Done()
	_, ends := r.Identity.Validity()
	_, caEnds := r.Identity.Issuer()
	s := web.State{
		Version: r.Version, Cluster: r.File.Cluster, Node: string(r.File.Node), Name: r.File.Name,
		Revision: uint64(r.Log.Revision()), Quorum: r.Log.Quorum(), Ready: len(r.withHandover(r.judge(answers)).Unready) == 0,
		Raft: r.raftState(), CertificateExpires: ends, CAExpires: caEnds,
		NotifyFailing: r.NotifyFailure != nil && r.NotifyFailure() != "",
		Format:        r.Log.Format(), NewestFormat: machine.MaxFormat, Proposals: r.Proposals(),
		Blobs: web.Blobs{Count: blobs.Blobs, Bytes: blobs.Bytes, Disk: blobs.Disk,
			Hashed:  r.Blobs.Hashed(),
			Corrupt: r.Blobs.Corrupt(), Mended: r.Repair.BroughtBack(), Lost: len(r.Repair.Lost()), Scrubbed: scrubbed, Scrubs: scrubs},
		Carriers: r.webCarriers(),
	}
	data := r.dataStatus()
	s.Data = web.Data{Free: data.Free, Reserve: data.Reserve, Trouble: data.Trouble != ""}
	for _, m := range r.Log.Members() {
		s.Members++
		if r.Peers.Alive(m.ID) {
			s.Alive++
		} else if r.betweenResyncs(m) {
			s.ResyncOnly++
		}
	}
	for _, a := range answers {
		s.Trees = append(s.Trees, r.webTree(a))
	}
	for _, t := range r.Targets() {
		s.Targets = append(s.Targets, web.Target{
			Name: t.Name, Revision: t.Revision, Current: t.State == target.StateCurrent, Held: int(t.Held), Mine: t.PusherID == string(r.File.Node),
		})
	}
	return s
}

func (r *Report) webTree(a treeAnswer) web.Tree {
	t, st := a.tree, a.status
	back, _ := r.Log.TakenBack(t.Config.Name)
	wt := web.Tree{Name: t.Config.Name, TakenBack: time.Unix(0, back.Time).Unix()}
	if s, ok := r.standby(wt.Name); ok {
		wt.HasStandby, wt.StandbyActive, wt.StandbyUsable = true, s.Active, s.Active || s.Complete && s.Trouble == ""
	}
	if a.err != nil {
		wt.Lost = "does not answer: " + a.err.Error()
		return wt
	}
	wt.Applied, wt.Lost = uint64(st.Loop.Applied), st.Loop.RootLost
	wt.Entries, wt.Failing = st.Loop.Entries, len(st.Loop.Failing)
	wt.Edited, wt.Repaired = st.Loop.EditedAll, st.Loop.Repaired
	wt.Held, wt.Rejected, wt.Busy = trees.HeldCount(st.Loop), trees.RejectedCount(st.Loop), len(st.Loop.Busy)
	wt.Unsent, wt.Watched, wt.Overflows = st.Loop.Unsent, st.Watched, st.Overflows
	wt.Loaded, wt.Healthy = wt.Applied, wt.Applied
	if t.Release.HasHooks() {
		s := t.Release.Status()
		wt.Loaded, wt.Healthy = s.Loaded, s.Healthy
	}
	wt.Refused, wt.FailedHooks = releaseFigures(t, st.Loop)
	if v, _ := r.Log.View(wt.Name); v.Rollout != nil {
		wt.Rollout = v.Rollout.State.String()
	}
	wt.Lag = r.Trees.Lag(st.Loop.Applied)
	if all, routine, err := t.Syncer.Worktree().CountCopies(); err == nil {
		wt.Conflicts, wt.LostEdits = all, all-routine
	}
	return wt
}
