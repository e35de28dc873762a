package page_test

import (
	"html"
	"net/http"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/base/quote"
	"github.com/gatesync/gatesync/internal/report/diagnosis"
	"github.com/gatesync/gatesync/internal/rollout/planner"
	"github.com/gatesync/gatesync/internal/rollout/release"
	"github.com/gatesync/gatesync/internal/web/page"
	"github.com/gatesync/gatesync/node/status"
)

const privateOutput = "private-output"

// failedWith returns a cluster in which a hook has failed for some reason. Its message is in each field that repeats a failure.
func failedWith(why string) *fakeCluster {
	message := planner.Record{Health: &planner.Run{Why: why, Output: privateOutput}}.WhyFailed()
	c := troubledCluster()
	c.write(message, map[string]string{"api.txt": "b\n"})
	c.scene.commit(c.commits[len(c.commits)-1])
	c.held["gw1"][0].Why = message

	s := &c.scene.status
	s.Ready, s.Unready = false, []string{message}
	s.Rollouts[0].Why = message
	s.Rollouts[0].Nodes[1].Why = message
	s.Restart = &status.RestartStatus{Phase: "failed", Error: quote.Failure(why+": ", privateOutput).Error()}
	s.Trees[0].Release = &release.Status{Health: &release.Outcome{Why: why, Output: privateOutput}}
	s.Trees[0].CheckRefuses = []status.TroubleStatus{{Path: "a.xml", Why: message}}
	s.Trees[0].TakenBack = &status.TakenBack{Why: message}
	s.Members[2].Trees = []string{"tree server: " + message}
	s.Members[2].Findings = []status.Finding{{Code: "new", Severity: diagnosis.Problem, Title: why, Detail: why + "\n" + privateOutput}}
	return c
}

func TestNoWordingShowsAVisitorTheOutputOfAHook(t *testing.T) {
	for _, why := range []string{"sh: exit status 1", "sh has given up with the code 1"} {
		c := failedWith(why)
		p := page.New(c.scene.gatherer(), "")
		p.Browse(c)
		visitor := http.NewServeMux()
		p.Views(visitor)
		visitor.HandleFunc("GET /{$}", p.Document)
		operator := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { visitor.ServeHTTP(w, page.AsOperator(r)) })

		for _, link := range []string{"/", "/nodes", "/held", "/rollouts", "/history"} {
			if _, body := getView(operator, link); !strings.Contains(body, privateOutput) {
				t.Errorf("%s, %s: an operator does not see the output", why, link)
			}
			_, body := getView(visitor, link)
			if strings.Contains(body, privateOutput) {
				t.Errorf("%s, %s: a visitor sees the output", why, link)
			}
			if !strings.Contains(html.UnescapeString(body), why) {
				t.Errorf("%s, %s: a visitor does not see the reason", why, link)
			}
		}
	}
}
