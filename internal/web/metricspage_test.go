package web

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/testbed/docpage"
)

// The page of all metrics matches the code.
func TestManualListsTheMetrics(t *testing.T) {
	var page strings.Builder
	page.WriteString("| metric | meaning |\n| --- | --- |\n")
	for _, m := range metrics() {
		labels := ""
		if len(m.labels) > 0 {
			labels = "{" + strings.Join(m.labels, ",") + "}"
		}
		fmt.Fprintf(&page, "| `%s%s` | %s |\n", m.name, labels, strings.TrimSuffix(m.help, "."))
	}
	docpage.Check(t, "../../docs/reference/findings.md", "metrics", page.String())
}

// The alerts and the dashboard use only metrics that exist.
func TestMonitoringFiles(t *testing.T) {
	exists := map[string]bool{}
	for _, m := range metrics() {
		exists[m.name] = true
	}
	for _, file := range []string{"rules.yaml", "grafana.json"} {
		text, err := os.ReadFile("../../dist/monitoring/" + file)
		if err != nil {
			t.Fatal(err)
		}
		names := regexp.MustCompile(`\bgatesync_[a-z_]+`).FindAllString(string(text), -1)
		if len(names) < 9 {
			t.Errorf("%s has only %q", file, names)
		}
		for _, name := range names {
			if !exists[name] {
				t.Errorf("%s: there is no metric %s", file, name)
			}
		}
	}
}

// Each alert fires for its fault, and not before.
func TestAlerts(t *testing.T) {
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("needs promtool: apt-get install prometheus")
	}
	promtool := exec.CommandContext(t.Context(), "promtool", "test", "rules", "../../dist/monitoring/rules_test.yaml")
	if out, err := promtool.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
