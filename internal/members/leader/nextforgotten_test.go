package leader

import (
	"fmt"
	"testing"
	"time"

	"github.com/gatesync/gatesync/cluster"
)

func absent(name string, role, wish cluster.Role, silence time.Duration) Absence {
	return Absence{cluster.Member{Name: name, Role: role, Wish: wish, Format: 4}, silence}
}

// crowd returns n observers, of which the last has been silent longest.
func crowd(n int, silence time.Duration) (all []Absence) {
	for i := range n {
		all = append(all, absent(fmt.Sprint("o", i), cluster.Follower, "", silence+silence*time.Duration(i)/100))
	}
	return all
}

func TestNextForgotten(t *testing.T) {
	const day = 24 * time.Hour
	usual := Retention{ForgetAfter: day, Uptime: time.Hour}
	for name, c := range map[string]struct {
		members []Absence
		r       Retention
		want    string
	}{
		"its time is over":      {[]Absence{absent("a", cluster.NonVoter, "", day)}, usual, "a"},
		"not yet":               {[]Absence{absent("a", cluster.NonVoter, "", day-1)}, usual, ""},
		"a voter":               {[]Absence{absent("a", cluster.Voter, "", 9*day)}, usual, ""},
		"demoted by hand":       {[]Absence{absent("a", cluster.NonVoter, cluster.NonVoter, 9*day)}, usual, ""},
		"promoted by hand":      {[]Absence{absent("a", cluster.NonVoter, cluster.Voter, 9*day)}, usual, ""},
		"switched off":          {crowd(20, 9*day), Retention{Uptime: day}, ""},
		"the cluster was off":   {crowd(1, 9*day), Retention{ForgetAfter: day, Uptime: time.Minute}, ""},
		"at the bound":          {crowd(5, time.Hour), usual, ""},
		"beyond the bound":      {crowd(6, time.Hour), usual, "o5"},
		"many restart":          {crowd(6, 30*time.Second), usual, ""},
		"few in a large fleet":  {append(crowd(9, time.Hour), crowd(9, 0)...), usual, ""},
		"most of a large fleet": {append(crowd(10, time.Hour), crowd(9, 0)...), usual, "o9"},
	} {
		got, ok := NextForgotten(c.members, c.r)
		if ok != (c.want != "") || ok && got.Name != c.want {
			t.Errorf("%s: forgets %q (%v), want %q", name, got.Name, ok, c.want)
		}
	}
}

func TestOnlyLongDeadMembersAreLeftBehindByAFormat(t *testing.T) {
	r := Retention{ForgetAfter: time.Hour, Uptime: time.Hour}
	upgraded := absent("new", cluster.Voter, "", 0)
	upgraded.Format = 5
	members := []Absence{upgraded, absent("dead", cluster.Voter, cluster.Voter, time.Hour)}
	if got := DeadFormatBlockers(members, 5, r); len(got) != 1 || got[0].Name != "dead" {
		t.Errorf("blockers: %v", got)
	}
	if got := DeadFormatBlockers(append(members, absent("old", cluster.NonVoter, "", time.Minute)), 5, r); got != nil {
		t.Errorf("blockers beside a member that may still be upgraded: %v", got)
	}
}
