package node

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/diagnosis"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/node/status"
)

func TestCopyOfAJoinIsANoteAndALostEditIsAWarning(t *testing.T) {
	t.Parallel()
	a, b := newGateway(t, "gw1"), newGateway(t, "gw2")
	if _, err := offline.Init(t.Context(), a.cfg); err != nil {
		t.Fatal(err)
	}
	a.write("a.xml", "first\n")
	a.run()
	eventually(t, func() error {
		if s := a.status(); len(s.Trees) == 0 || s.Trees[0].Files != 1 {
			return errors.New("the file is not committed")
		}
		return nil
	})
	b.write("a.xml", "stock\n")
	if err := b.join(a, a.token(time.Minute, 1)); err != nil {
		t.Fatal(err)
	}
	b.run()
	// reports waits until a node knows of the copies of gw2, and has exactly these findings about them.
	reports := func(g *gateway, copies uint64, want string) {
		t.Helper()
		eventually(t, func() error {
			s := g.status()
			var got []string
			for _, f := range diagnosis.Diagnose(s, time.Now()) {
				if f.Code == diagnosis.Conflicts || f.Code == diagnosis.MemberConflicts || f.Code == diagnosis.SavedCopies {
					got = append(got, fmt.Sprint(f.Severity, " ", f.Code))
				}
			}
			known := g == b || slices.ContainsFunc(s.Members, func(m status.MemberStatus) bool { return m.Conflicts == copies })
			if !known || strings.Join(got, ", ") != want {
				return fmt.Errorf("%s reports %q, want %q; it knows the copies: %v", s.Node.Name, got, want, known)
			}
			return nil
		})
	}
	reports(b, 1, "note saved-copies")
	reports(a, 1, "")

	waitForFile(t, "a.xml", "first\n", b)
	b.write("a.xml", "second\n") // its commit proves that gw2 has agreed on the path
	waitForFile(t, "a.xml", "second\n", a)
	b.stop()
	b.write("a.xml", "the loser\n")
	a.write("a.xml", "the winner\n")
	eventually(t, func() error {
		if a.status().Trees[0].Bytes != int64(len("the winner\n")) {
			return errors.New("the edit is not committed")
		}
		return nil
	})
	b.run()
	reports(b, 2, "warning conflicts, note saved-copies")
	reports(a, 2, "warning member-conflicts")
}

func TestLastHourCountsSmallEdits(t *testing.T) {
	t.Parallel()
	g := trio(t)
	traffic := func(g *gateway) (received, sent uint64, sampled bool) {
		steps := g.status().LastHour.Steps
		for _, s := range steps {
			received, sent = received+s.ReceivedBytes, sent+s.SentBytes
		}
		return received, sent, len(steps) > 0
	}
	var received, sent [3]uint64
	for i, n := range g {
		eventually(t, func() error {
			var sampled bool
			if received[i], sent[i], sampled = traffic(n); !sampled {
				return errors.New("the node does not count yet")
			}
			return nil
		})
	}
	content := make([]byte, 4000)
	if _, err := rand.Read(content); err != nil {
		t.Fatal(err)
	}
	g[1].write("a.bin", string(content))
	for i, n := range g {
		eventually(t, func() error {
			if in, out, _ := traffic(n); i == 1 && out < sent[i]+4000 || i != 1 && in < received[i]+4000 {
				return fmt.Errorf("gw%d has received %d bytes and sent %d", i+1, in-received[i], out-sent[i])
			}
			return nil
		})
	}
}
