package web

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/node/status"
)

type diagnosedNode struct {
	Source
	findings []status.Finding
}

func (diagnosedNode) State() State { return State{} }

func (n diagnosedNode) Diagnosed(context.Context) status.Status {
	return status.Status{Findings: n.findings}
}

func TestFindingsAreCountedWhereTheyArise(t *testing.T) {
	node := diagnosedNode{findings: []status.Finding{
		{Code: diagnosis.ArtifactRefused, Severity: diagnosis.Problem, Tree: "server"},
		{Code: diagnosis.ArtifactRefused, Severity: diagnosis.Problem, Tree: "tenants"},
		{Code: diagnosis.MemberOneWay, Severity: diagnosis.Problem, Member: "gw2"},
		{Code: diagnosis.MemberTree, Severity: diagnosis.Problem, Member: "gw2"},
		{Code: diagnosis.LowMemory, Severity: diagnosis.Problem, Member: "gw2"},
	}}
	answer := httptest.NewRecorder()
	Handler(node).ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))

	isSeries := func(line string) bool { return strings.HasPrefix(line, "gatesync_findings") }
	got := lists.Filter(strings.Split(answer.Body.String(), "\n"), isSeries)
	want := []string{
		`gatesync_findings{code="artifact-refused",severity="problem"} 2`,
		`gatesync_findings{code="member-one-way",severity="problem"} 1`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// hangingNode has a tree that does not answer, so each question about it takes its whole timeout.
type hangingNode struct {
	Source
	timeout time.Duration
}

func (n hangingNode) State() State {
	<-time.After(n.timeout)
	return State{}
}

func (n hangingNode) Diagnosed(context.Context) status.Status {
	<-time.After(n.timeout)
	return status.Status{Findings: []status.Finding{{Code: diagnosis.TreeUnusable, Severity: diagnosis.Problem}}}
}

func TestAScrapeWaitsOnceForATreeThatHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := hangingNode{timeout: 5 * time.Second}
		answer := httptest.NewRecorder()
		began := time.Now()
		Handler(node).ServeHTTP(answer, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))

		if took := time.Since(began); took != node.timeout {
			t.Errorf("it took %s, want %s", took, node.timeout)
		}
		if !strings.Contains(answer.Body.String(), `code="tree-unusable"`) {
			t.Errorf("the finding is missing in:\n%s", answer.Body)
		}
	})
}
