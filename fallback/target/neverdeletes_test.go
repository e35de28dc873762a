package target_test

import (
	"testing"

	"github.com/gatesync/gatesync/fallback/target"
)

func TestATargetRemembersThatItNeverDeletes(t *testing.T) {
	const byDefault, all = target.Policy(""), "a b c d"
	type push struct {
		policy                target.Policy
		dryRun                bool
		files, remarks, after string
	}
	for name, story := range map[string][]push{
		"a forgotten flag": {
			{target.DeleteNo, false, all, "", all},
			{target.DeleteNo, false, "a b c", "", all},
			{byDefault, false, "a b c", "other:d", all},
			{target.DeleteHeld, true, "a b c", "delete:d", all},
			{byDefault, false, "a b c", "other:d", all},
			{target.DeleteHeld, false, "a b c", "", "a b c"},
			{byDefault, false, "a b", "", "a b"},
		},
		"a push that changes nothing": {
			{byDefault, false, all, "", all},
			{target.DeleteNo, false, all, "", all},
			{byDefault, false, "a b c", "other:d", all},
		},
		"one clean-up": {
			{target.DeleteNo, false, all, "", all},
			{target.DeleteYes, false, "a b c", "", "a b c"},
			{byDefault, false, "a b", "other:c", "a b c"},
		},
		"a dry run": {
			{byDefault, false, all, "", all},
			{target.DeleteNo, true, all, "", all},
			{byDefault, false, "a b c", "", "a b c"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := pushStory{newFixture(t), map[string]string{}}
			for i, p := range story {
				s.opts.Delete, s.opts.DeleteChosen, s.opts.DryRun = p.policy, true, p.dryRun
				if p.policy == byDefault {
					s.opts.Delete, s.opts.DeleteChosen = target.DeleteHeld, false
				}
				sum := s.pushAs("build", p.files)
				if got, there := remarks(sum), s.filesAtTarget(); got != p.remarks || there != p.after {
					t.Fatalf("push %d says %q and leaves %q, want %+v", i, got, there, p)
				}
			}
		})
	}
}
