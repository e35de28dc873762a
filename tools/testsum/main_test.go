package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSummary(t *testing.T) {
	tests := []struct {
		name, in string
		want     counts
		says     string
	}{
		{"all well",
			`{"Action":"run","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Test":"TestA","Output":"chatter\n"}
{"Action":"pass","Package":"p","Test":"TestA","Elapsed":1}
{"Action":"pass","Package":"p","Elapsed":2}`,
			counts{passed: 1}, "pass p (2.0 s)\n1 passed, 0 failed, 0 skipped\n"},
		{"failure shows its output",
			`{"Action":"output","Package":"p","Test":"TestA","Output":"got 1\n"}
{"Action":"fail","Package":"p","Test":"TestA"}
{"Action":"fail","Package":"p","Elapsed":2}`,
			counts{failed: 1}, "---- p TestA\ngot 1\n"},
		{"at the end, why it failed",
			`{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:7: got 1\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"    node_test.go:9: ---- its log\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"        running\n"}
{"Action":"fail","Package":"p","Test":"TestA"}
{"Action":"fail","Package":"p","Elapsed":2}`,
			counts{failed: 1}, "FAILED p TestA\n    a_test.go:7: got 1\n0 passed, 1 failed"},
		{"at the end, the last lines of a message",
			`{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:7: exit status 1\n"}
` + strings.Repeat(`{"Action":"output","Package":"p","Test":"TestA","Output":"        working\n"}
`, 20) + `{"Action":"output","Package":"p","Test":"TestA","Output":"        no such file\n"}
{"Action":"output","Package":"p","Test":"TestA","Output":"--- FAIL: TestA (0.00s)\n"}
{"Action":"fail","Package":"p","Test":"TestA"}`,
			counts{failed: 1}, "FAILED p TestA\n    a_test.go:7: exit status 1\n        …\n" +
				strings.Repeat("        working\n", 7) + "        no such file\n0 passed, 1 failed"},
		{"what a package says besides",
			`{"Action":"pass","Package":"p","Test":"TestA"}
{"Action":"output","Package":"p","Output":"PASS\n"}
{"Action":"output","Package":"p","Output":"a table\n"}
{"Action":"output","Package":"p","Output":"ok  \tp\t2.0s\n"}
{"Action":"pass","Package":"p","Elapsed":2}`,
			counts{passed: 1}, "a table\npass p (2.0 s)\n1 passed"},
		{"a slow test is named",
			`{"Action":"pass","Package":"p","Test":"TestA","Elapsed":31}
{"Action":"pass","Package":"p","Test":"TestA/sub","Elapsed":31}`,
			counts{passed: 2}, "SLOW p TestA: 31 s\n2 passed"},
		{"skip is named",
			`{"Action":"output","Package":"p","Test":"TestA","Output":"    a_test.go:7: needs root\n"}
{"Action":"skip","Package":"p","Test":"TestA"}
{"Action":"pass","Package":"p"}`,
			counts{skipped: 1}, "SKIPPED p TestA: needs root\n"},
		{"a package that does not build",
			`{"ImportPath":"p [p.test]","Action":"build-output","Output":"p.go:1: no\n"}
{"ImportPath":"p [p.test]","Action":"build-fail"}
{"Action":"fail","Package":"p","FailedBuild":"p [p.test]"}`,
			counts{broken: 1}, "p.go:1: no\n"},
		{"a package that dies in a test",
			`{"Action":"output","Package":"p","Test":"TestA","Output":"working\n"}
{"Action":"output","Package":"p","Output":"panic: no\n"}
{"Action":"fail","Package":"p"}`,
			counts{broken: 1}, "TestA did not end\nworking\n"},
		{"a package without tests", `{"Action":"skip","Package":"p"}`, counts{}, "0 passed"},
		{"words of the go command", "go: no such tool", counts{}, "go: no such tool\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var out strings.Builder
			s := newSummary()
			err := s.read(strings.NewReader(tt.in), &out)
			if got := s.print(&out); err != nil || got != tt.want {
				t.Errorf("got %+v, %v; want %+v", got, err, tt.want)
			}
			if !strings.Contains(out.String(), tt.says) {
				t.Errorf("%q is not in the report:\n%s", tt.says, &out)
			}
		})
	}
}

// TestEarlierRun checks that a test counts once, whatever number of runs contain it.
func TestEarlierRun(t *testing.T) {
	event := func(action, test string) string {
		return `{"Action":"` + action + `","Package":"p","Test":"` + test + `"}` + "\n"
	}
	for _, tt := range []struct {
		name, earlier, now string
		ok                 bool
		says               string
	}{
		{"skipped first, then executed", event("skip", "TestA"), event("pass", "TestA"), true, "1 passed, 0 failed, 0 skipped\n"},
		{"executed first, then skipped", event("pass", "TestA"), event("skip", "TestA"), true, "1 passed, 0 failed, 0 skipped\n"},
		{"never executed", event("skip", "TestA"), event("pass", "TestB"), false, "1 passed, 0 failed, 1 skipped\n"},
		{"failed once", event("fail", "TestA"), event("pass", "TestA"), false, "0 passed, 1 failed, 0 skipped\n"},
		{"different tests", event("pass", "TestA"), event("pass", "TestB"), true, "2 passed, 0 failed, 0 skipped\n"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "earlier.json")
			if err := os.WriteFile(file, []byte(tt.earlier), 0o644); err != nil {
				t.Fatal(err)
			}
			var out strings.Builder
			ok, err := run(file, true, strings.NewReader(tt.now), &out)
			if err != nil || ok != tt.ok || !strings.HasSuffix(out.String(), tt.says) {
				t.Errorf("ok is %v (%v), want %v; the report lacks %q:\n%s", ok, err, tt.ok, tt.says, &out)
			}
		})
	}
}
