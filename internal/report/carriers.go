package report

import (
	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback"
	"github.com/gatesync/gatesync/fallback/share"
	"github.com/gatesync/gatesync/internal/web"
	"github.com/gatesync/gatesync/node/status"
)

// ShareNonces returns the nonces that the living members have written on their shares.
func (r *Report) ShareNonces() map[cluster.NodeID]string {
	out := map[cluster.NodeID]string{}
	for _, m := range r.Members.Others() {
		if h, alive := r.Peers.Last(m.ID); alive {
			out[m.ID] = h.State.GetShareNonce()
		}
	}
	return out
}

// shareNonce returns the nonce of this node.
func (r *Report) shareNonce() string {
	if r.Share == nil {
		return ""
	}
	return r.Share.Nonce()
}

// carriers describes the ways of content between members, the preferred one first.
func (r *Report) carriers() (list []status.CarrierStatus) {
	push := r.Push.Stats()
	in, out := pushed(push)
	if r.Share != nil {
		s := r.Share.Status()
		c := status.CarrierStatus{
			Name: "share", SentBytes: uint64(s.Written.Bytes), ReceivedBytes: uint64(s.Read.Bytes),
			SentWire: uint64(s.Written.Bytes), ReceivedWire: uint64(s.Read.Bytes),
			Path: s.Path, Well: s.Unusable == "", Why: s.Unusable, Since: &s.Since, HeldBytes: s.ParcelBytes, Members: []string{},
		}
		for _, id := range s.Peers {
			c.Members = append(c.Members, r.Members.NameOf(id))
		}
		for id, why := range s.ReadFailures {
			if c.Doubts == nil {
				c.Doubts = map[string]string{}
			}
			c.Doubts[r.Members.NameOf(id)] = why
		}
		list = append(list, c)
	}
	return append(list, status.CarrierStatus{
		Name: "push", Well: true,
		SentBytes: uint64(out.Bytes), SentWire: uint64(out.Wire), ReceivedBytes: uint64(in.Bytes), ReceivedWire: uint64(in.Wire),
		Deltas: &status.DeltaStatus{
			SentBytes: uint64(out.Deltas.Bytes), SentWire: uint64(out.Deltas.Wire),
			ReceivedBytes: uint64(in.Deltas.Bytes), ReceivedWire: uint64(in.Deltas.Wire), Useless: uint64(push.Useless),
		},
	})
}

// pushed returns the bytes that pushes and fetches have received and sent.
func pushed(s fallback.Stats) (in, out fallback.Traffic) {
	return s.Received.Plus(s.Fetched), s.Sent.Plus(s.Served)
}

// Traffic returns the bytes that all carriers have received and sent since the start.
func (r *Report) Traffic() (in, out fallback.Moved) {
	i, o := pushed(r.Push.Stats())
	in, out = i.Moved, o.Moved
	if r.Share != nil {
		s := r.Share.Status()
		in, out = in.Plus(overShare(s.Read)), out.Plus(overShare(s.Written))
	}
	return in, out
}

// overShare converts the figures of a share, where content is never compressed.
func overShare(m share.Moved) fallback.Moved {
	return fallback.Moved{Blobs: m.Blobs, Bytes: m.Bytes, Wire: m.Bytes}
}

// webCarriers are the same for /metrics.
func (r *Report) webCarriers() (out []web.Carrier) {
	for _, c := range r.carriers() {
		w := web.Carrier{Name: c.Name, Well: c.Well, Whole: web.Moved{
			Sent: c.SentBytes, SentWire: c.SentWire, Received: c.ReceivedBytes, ReceivedWire: c.ReceivedWire,
		}}
		if d := c.Deltas; d != nil {
			w.Deltas = web.Moved{Sent: d.SentBytes, SentWire: d.SentWire, Received: d.ReceivedBytes, ReceivedWire: d.ReceivedWire}
			w.Whole.Sent -= d.SentBytes
			w.Whole.SentWire -= d.SentWire
			w.Whole.Received -= d.ReceivedBytes
			w.Whole.ReceivedWire -= d.ReceivedWire
		}
		out = append(out, w)
	}
	return out
}
