package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/gatesync/gatesync/node/status"
)

// checkedNode has fixed answers, and records what it is told of the checks.
type checkedNode struct {
	unready, absent []string
	passed          []bool
}

func (n *checkedNode) State() State                           { return State{} }
func (n *checkedNode) Unready() []string                      { return n.unready }
func (n *checkedNode) Stuck() []string                        { return nil }
func (n *checkedNode) Absences() []string                     { return n.absent }
func (n *checkedNode) NoteCheck(_ *http.Request, passed bool) { n.passed = append(n.passed, passed) }

func TestServingAddsTheGatewayToReadyz(t *testing.T) {
	drained, stopped := []string{"drained"}, []string{"stopped"}
	for _, c := range []struct {
		method, target string
		node           checkedNode
		code           int
		text           string
	}{
		{"GET", "/serving", checkedNode{}, 200, "serving\n"},
		{"OPTIONS", "/serving", checkedNode{}, 200, "serving\n"},
		{"GET", "/serving?out=soon&in=%zz", checkedNode{}, 200, "serving\n"},
		{"GET", "/serving", checkedNode{unready: drained}, 503, "drained\n"},
		{"GET", "/serving", checkedNode{absent: stopped}, 503, "stopped\n"},
		{"GET", "/readyz", checkedNode{absent: stopped}, 200, "ready\n"},
	} {
		answer := httptest.NewRecorder()
		handler := routes(Config{Source: &c.node, Gateway: &c.node, Checked: &c.node})
		handler.ServeHTTP(answer, httptest.NewRequest(c.method, c.target, nil))

		if answer.Code != c.code || answer.Body.String() != c.text {
			t.Errorf("%s %s: %d %q, want %d %q", c.method, c.target, answer.Code, answer.Body, c.code, c.text)
		}
		if !slices.Equal(c.node.passed, []bool{c.code == 200}) {
			t.Errorf("%s %s is noted as %v", c.method, c.target, c.node.passed)
		}
	}
}

func (*checkedNode) Diagnosed(context.Context) status.Status { return status.Status{} }
