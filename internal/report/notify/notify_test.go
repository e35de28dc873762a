package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
)

var held = diagnosis.Finding{
	Code: diagnosis.PathsHeld, Severity: diagnosis.Problem, Tree: "server", Title: "30 paths held", Command: "gatesync held",
}

// hook is a webhook that records the events that it accepts.
type hook struct {
	*httptest.Server
	mu     sync.Mutex
	code   int
	events []string
}

func newHook(t *testing.T) *hook {
	h := &hook{code: http.StatusOK}
	h.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h.mu.Lock()
		defer h.mu.Unlock()
		var m Message
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil || m.Text == "" || r.Header.Get("Content-Type") != "application/json" {
			t.Errorf("a chat server would refuse %+v: %v", m, err)
		}
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(h.code)
		for _, e := range m.Findings {
			if h.code == http.StatusOK {
				h.events = append(h.events, fmt.Sprintf("%s: %s %s %s", m.Sender, e.State, e.Code, e.Node))
			}
		}
	}))
	t.Cleanup(h.Close)
	return h
}

func (h *hook) answer(code int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.code = code
}

// fakeCluster runs the rounds of the nodes a, b and c one after the other.
type fakeCluster struct {
	t         *testing.T
	dir       string
	nodes     map[cluster.NodeID]*sender // the live ones
	receivers map[cluster.NodeID]string
	findings  map[cluster.NodeID][]diagnosis.Finding
}

func ids() []cluster.NodeID { return []cluster.NodeID{"c", "b", "a"} }

func newFakeCluster(t *testing.T, receivers map[cluster.NodeID]string) *fakeCluster {
	c := &fakeCluster{t, t.TempDir(), map[cluster.NodeID]*sender{}, receivers, map[cluster.NodeID][]diagnosis.Finding{}}
	for _, id := range ids() {
		c.start(id)
	}
	c.run()
	return c
}

func (c *fakeCluster) start(id cluster.NodeID) {
	c.nodes[id] = &sender{Notifier: New(Config{
		Self: id, File: filepath.Join(c.dir, string(id)), Logger: slog.New(slog.DiscardHandler),
		Alive: func(other cluster.NodeID) bool { return c.nodes[other] != nil },
		View:  func(context.Context) View { return c.view(id) },
		Poll: func(ctx context.Context, other cluster.NodeID, req Request) (Answer, error) {
			return c.nodes[other].Answer(ctx, req), nil
		},
	})}
}

func (c *fakeCluster) view(id cluster.NodeID) View {
	v := View{Name: string(id), Findings: slices.Clone(c.findings[id])}
	for _, other := range slices.DeleteFunc(ids(), func(o cluster.NodeID) bool { return o == id }) {
		v.Others = append(v.Others, Member{other, string(other), c.nodes[other] != nil})
		if c.nodes[other] == nil {
			v.Findings = append(v.Findings, diagnosis.Down{Name: string(other)}.Finding())
		} else if len(c.findings[other]) > 0 {
			v.Findings = append(v.Findings, diagnosis.Finding{Code: diagnosis.MemberHeld, Severity: diagnosis.Warning, Member: string(other)})
		}
	}
	return v
}

func (c *fakeCluster) run() {
	for range 2 * maxFailures {
		for _, id := range ids() {
			if s := c.nodes[id]; s != nil {
				s.retryAt = time.Time{}
				s.round(c.t.Context(), Settings{Receiver: c.receivers[id]}, time.Second)
				s.save()
			}
		}
	}
}

func (c *fakeCluster) expect(h *hook, want ...string) {
	c.t.Helper()
	c.run()
	h.mu.Lock()
	defer h.mu.Unlock()
	if !slices.Equal(h.events, want) {
		c.t.Fatalf("the webhook got %q, want %q", h.events, want)
	}
	h.events = nil
}

func TestOnceForTheCluster(t *testing.T) {
	h := newHook(t)
	c := newFakeCluster(t, map[cluster.NodeID]string{"a": h.URL, "b": h.URL})
	c.findings["c"] = []diagnosis.Finding{held, {Code: diagnosis.TreeNotice, Severity: diagnosis.Note}}
	c.expect(h, "a: firing paths-held c")
	delete(c.nodes, "a")
	c.expect(h, "b: firing member-down a")
	delete(c.nodes, "c")
	c.expect(h, "b: firing member-down c") // its held paths have not ended
	c.start("a")
	c.start("c")
	c.nodes["a"].round(t.Context(), Settings{Receiver: h.URL}, time.Second)
	c.expect(h, "a: resolved member-down a", "a: resolved member-down c")
	for _, id := range ids() {
		c.start(id)
	}
	c.expect(h)
	c.findings["c"] = nil
	c.expect(h, "a: resolved paths-held c")
}

func TestClusterFindingIsOneEvent(t *testing.T) {
	h := newHook(t)
	c := newFakeCluster(t, map[cluster.NodeID]string{"c": h.URL})
	for _, code := range []diagnosis.Code{diagnosis.NoLeader, diagnosis.NoQuorum} {
		for _, id := range ids() {
			c.findings[id] = []diagnosis.Finding{
				{Code: code, Severity: diagnosis.Problem}, {Code: diagnosis.OldFormat, Severity: diagnosis.Warning},
			}
		}
		c.run()
	}
	c.expect(h, "c: firing no-leader ", "c: firing old-format ")
}

func TestRetries(t *testing.T) {
	broken, working := newHook(t), newHook(t)
	broken.answer(http.StatusInternalServerError)
	c := newFakeCluster(t, map[cluster.NodeID]string{"a": broken.URL})
	c.findings["a"] = []diagnosis.Finding{held}
	c.expect(broken)
	c.findings["a"] = nil
	c.expect(broken)
	broken.answer(http.StatusOK)
	c.expect(broken, "a: firing paths-held a", "a: resolved paths-held a")

	broken.answer(http.StatusForbidden)
	c.receivers["b"], c.findings["a"] = working.URL, []diagnosis.Finding{held}
	c.expect(working, "b: firing paths-held a")
}

func TestSummaryStandsInForOlderMember(t *testing.T) {
	v := View{Name: "a", Findings: []diagnosis.Finding{{Code: diagnosis.MemberHeld, Severity: diagnosis.Warning, Member: "b"}}}
	o := observe(v, []reply{{member: Member{Name: "b", Alive: true}}})
	if s, ok := o.present["member-held/b/"]; !ok || o.unknown(s) {
		t.Errorf("observed %+v", o)
	}
}

func TestNoFlapping(t *testing.T) {
	// Each character is ten seconds, and x is a finding. + is a sent beginning, and - an end.
	for _, c := range []struct{ seen, want string }{
		{"xx.xx.xx.", "         "},
		{"xxx..x..x...", "  +        -"},
		{"xxx...xxx...xxx...x.....", "  +  -  +  -  +        -"},
	} {
		l, now, sent := ledger{}, time.Now(), ""
		var waiting changes
		for _, seen := range c.seen {
			v := View{Name: "a"}
			if seen == 'x' {
				v.Findings = []diagnosis.Finding{held}
			}
			now = now.Add(10 * time.Second)
			waiting = l.advance(observe(v, nil), waiting, 20*time.Second, now)
			mark := " "
			for _, e := range l.unsent() {
				mark = map[string]string{Firing: "+", Resolved: "-"}[e.State]
			}
			sent += mark
			l.markSent(l.unsent())
		}
		if sent != c.want {
			t.Errorf("%s: sent %q, want %q", c.seen, sent, c.want)
		}
	}
}

func TestErrorsHideTheURL(t *testing.T) {
	h := newHook(t)
	h.answer(http.StatusFound)
	address := h.URL + "/services/s3cret"
	errs := []error{deliver(t.Context(), address, testMessage(View{}))}
	h.Close()
	errs = append(errs, deliver(t.Context(), address, testMessage(View{})),
		deliver(t.Context(), "sh -c 'echo cannot reach $0; exit 7' "+address, testMessage(View{})))
	for i, want := range []string{"answered 302", "connection refused", "exit status 7: cannot reach URL"} {
		if got := fmt.Sprint(errs[i]); !strings.Contains(got, want) || strings.Contains(got, "s3cret") || strings.Contains(got, "127.0.0.1") {
			t.Errorf("the error is %q, want %q without the URL", got, want)
		}
	}
}

func TestCommandGetsTextAndJSON(t *testing.T) {
	file := filepath.Join(t.TempDir(), "out")
	f := held
	f.Title, f.On = "<!channel> @here $(id)", "gw2"
	m := newMessage(View{Cluster: "c-1"}, []Event{{State: Firing, Subject: Subject{f, "gw2"}}})
	err := deliver(t.Context(), `sh -c 'cat >"$0"; printf %s "$GATESYNC_MESSAGE" >"$0.txt"' `+file, m)
	body, err1 := os.ReadFile(file)
	plain, err2 := os.ReadFile(file + ".txt")
	var got Message
	if err := errors.Join(err, err1, err2, json.Unmarshal(body, &got)); err != nil {
		t.Fatal(err)
	}
	want := "gatesync cluster c-1\nPROBLEM: gw2: tree server: <!channel> @here $(id)\nRun `gatesync held --node gw2`."
	if string(plain) != want {
		t.Errorf("the text is %q, want %q", plain, want)
	}
	if !strings.Contains(got.Text, "&lt;!channel&gt; @\u200bhere") || got.Findings[0].Title != f.Title {
		t.Errorf("the JSON is %s", body)
	}
}

func TestTextHasCommandsForAnyNode(t *testing.T) {
	own := held
	own.On, own.Advice = "gw2", "Then run `gatesync restore`."
	for want, f := range map[string]diagnosis.Finding{
		"Run `gatesync held --node gw2`.\nThen run `gatesync restore --node gw2`.": own,

		"On gw2, run `systemctl start gatesync`.": diagnosis.Down{Name: "gw2"}.Finding(),
	} {
		m := newMessage(View{}, []Event{{State: Firing, Subject: Subject{f, "gw2"}}})
		if !strings.Contains(m.Text, want) || m.Findings[0].Command != f.Command || m.Findings[0].On != "gw2" {
			t.Errorf("want %q and unchanged fields: %+v", want, m)
		}
	}
}

func TestAnOlderMembersFindingsLoseTheirOutput(t *testing.T) {
	for _, isPublic := range []bool{false, true} {
		r := reply{member: Member{Name: "gw2", Alive: true}, answered: true}
		r.Findings, r.Public = []diagnosis.Finding{{Code: "new", Severity: diagnosis.Problem, Detail: "text"}}, isPublic
		if got := observe(View{}, []reply{r}).present["new/gw2/"]; got.Code != "new" || (got.Detail == "text") != isPublic {
			t.Errorf("public %v: %+v", isPublic, got)
		}
	}
}
