package redact

import "testing"

func TestHookOutput(t *testing.T) {
	for in, want := range map[string]string{
		"apply has failed: sh: exit status 1: key": "apply has failed: sh: exit status 1: " + Hidden,
		"nginx: [emerg] key":                       "nginx: [emerg] " + Hidden,
		"http://a:p@ss@gw/?token=1 answers":        "http://a:xxxxx@gw/?token=xxxxx answers",
		"http://gw:80/a@b answers":                 "http://gw:80/a@b answers",
	} {
		if got := HookOutput(in); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
