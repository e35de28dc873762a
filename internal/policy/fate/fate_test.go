package fate

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/manifest"
)

// trialOf reads commits like "a x -y; b! z" from revision 2 on. Each has a node, "!" for a command, and paths, with "-" for a removal.
func trialOf(text string) (commits []manifest.Commit, back []manifest.Change) {
	was := manifest.New()
	was.Set("old", manifest.Node{Entry: manifest.Entry{Kind: manifest.File}, Revision: 1})
	now := was.Clone()
	for i, line := range strings.Split(text, ";") {
		words := strings.Fields(line)
		c := manifest.Commit{Revision: manifest.Revision(i + 2), ID: manifest.ChangesetID{Node: words[0][:1]}}
		if strings.HasSuffix(words[0], "!") {
			c.Origin.Kind = manifest.FromAPI
		}
		for _, word := range words[1:] {
			ch := manifest.Committed{Path: manifest.Path(strings.TrimPrefix(word, "-"))}
			if ch.Old, _ = now.Get(ch.Path); word[0] == '-' {
				now.Delete(ch.Path)
			} else {
				ch.New = manifest.Entry{Kind: manifest.File, Digest: manifest.DigestOf([]byte(line))}
				now.Set(ch.Path, manifest.Node{Entry: ch.New, Revision: c.Revision})
			}
			c.Changes = append(c.Changes, ch)
		}
		commits = append(commits, c)
	}
	return commits, manifest.View{Manifest: now}.WayBack(was, 0)
}

func TestWhatIsTriedAgain(t *testing.T) {
	for trial, want := range map[string]string{
		"a x":                      "",
		"a x; a y":                 "a:y",
		"a x y":                    "a:y",
		"a! x y":                   "",
		"a w x y z":                "",
		"a x; a ban; a x":          "a:ban",
		"a ban; a ban x; a ban":    "a:ban",
		"a x.crt y; a x.key":       "a:x.crt a:x.key",
		"a x; a -old":              "",
		"a x; b -old":              "b:old",
		"a x; b y; c! z; a w; b v": "a:w b:y b:v c:z",
		"a x; b! x y":              "b:x b:y",
		"a! w x; b! x":             "",
	} {
		commits, back := trialOf(trial)
		var got []string
		for _, r := range Judge(Failure{Node: "a", UpTo: 2, Since: 2}, commits, back).Retries {
			for _, i := range r.Changes {
				got = append(got, fmt.Sprintf("%s:%s", r.Node, back[i].Path))
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: %q, want %q", trial, got, want)
		}
	}
}

func TestAVerdictNamesAPossibleCorrection(t *testing.T) {
	for trial, want := range map[string]manifest.Revision{
		"a x y; a y":                   3,
		"a x y; a y; a y":              4,
		"a x; a y":                     0,
		"a x ban; a ban; a ban; a ban": 0,
	} {
		commits, back := trialOf(trial)
		if got := Judge(Failure{Node: "a", UpTo: 9, Since: 2}, commits, back).Corrected; got != want {
			t.Errorf("%s: revision %d, want %d", trial, got, want)
		}
	}
}

func TestTheLastTakeBackHasItsSuspectsTriedOneByOne(t *testing.T) {
	guesses := slices.Repeat([]manifest.Commit{{FailedOn: "a"}}, maxGuesses)
	for trial, want := range map[string]int{"a x": 0, "a! x y": 0, "a x; a y z": 3, "a v; a w x y z": 2} {
		commits, back := trialOf(trial)
		retries := Judge(Failure{Node: "a", UpTo: 9, Since: 9, Log: guesses}, commits, back).Retries
		if len(retries) != want || slices.ContainsFunc(retries, func(r Retry) bool { return r.Kept }) {
			t.Errorf("%s: %+v, want %d that leave the gateway first", trial, retries, want)
		}
	}
}

func TestASuspectIsAcquittedUnlessItsFileHasChanged(t *testing.T) {
	log, _ := trialOf("a x y; a! -x -y; a! y; b x")
	log[1].TakesBack, log[1].FailedOn, log[2].Retry = 2, "a", manifest.Retry{Of: 3, Kept: true}
	for known, want := range map[int]int{3: 1, 4: 0} {
		if got, _ := (Failure{Node: "a", Log: log[:known]}).acquitted(); len(got) != want {
			t.Errorf("after %d commits: %+v", known, got)
		}
	}
	v := manifest.View{Revision: 4, Rollout: &manifest.Rollout{Base: 3, Newest: 4}}
	if f := Of(v, log[0], log); f["x"].State != Suspected || f["y"].State != OnTrial {
		t.Errorf("on trial: %+v", f)
	}
	v.Rollout = nil
	if f := Of(v, log[0], log); worstOf(f).State != TakenBack || f["y"].State != Stands || f["y"].Revision != 4 {
		t.Errorf("afterwards: %+v", f)
	}
}

// worstOf returns the worst of some fates, and of those the one with the newest revision.
func worstOf(fates map[manifest.Path]Fate) (worst Fate) {
	for _, p := range slices.Sorted(maps.Keys(fates)) {
		if f := fates[p]; f.State > worst.State || f.State == worst.State && f.Revision > worst.Revision {
			worst = f
		}
	}
	return worst
}
