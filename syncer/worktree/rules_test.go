package worktree

import (
	"slices"
	"testing"
)

func TestSavedPatternsKeepTheirMeaning(t *testing.T) {
	for _, c := range []struct{ saved, want []string }{
		{[]string{"logs/**/", "a "}, []string{"logs/**/", "/logs", `a\ `}},
		{[]string{"/d/**", "!d/keep"}, []string{"/d/**", "!d/keep"}},
		{[]string{"logs/**/", gitSyntaxMark}, []string{"logs/**/", gitSyntaxMark}},
	} {
		if got := inGitSyntax(c.saved); !slices.Equal(got, c.want) {
			t.Errorf("%q become %q, want %q", c.saved, got, c.want)
		}
	}
}
