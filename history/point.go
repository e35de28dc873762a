package history

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
)

// Point is a state of the cluster as a person names it: a revision, or a time. The zero
// Point is the newest state.
type Point struct {
	Revision manifest.Revision
	Time     time.Time
}

// Newest reports whether p is the newest state.
func (p Point) Newest() bool { return p.Revision == 0 && p.Time.IsZero() }

// PointError is a revision or a time that cannot be read.
type PointError struct{ Typed, Reason string }

func (e *PointError) Error() string { return fmt.Sprintf("%q %s", e.Typed, e.Reason) }

const noPoint = `is neither a revision nor a time: write it like 1234, "1 hour ago", 14:30, "2026-01-31 14:30" or now`

// number matches a revision as gatesync prints it, for people (1,234) and for programs.
var number = regexp.MustCompile(`^(?i:revision |rev |r|#)?([0-9]+|[0-9]{1,3}(?:,[0-9]{3})+)$`)

// dates are the accepted layouts of a time with a day. Dates with slashes are left out, because the
// order of day and month is ambiguous.
var dates = []string{
	time.RFC3339, "2006-01-02 15:04:05Z07:00", "2006-01-02 15:04:05 -0700", "2006-01-02 15:04:05 Z07:00",
	"2006-01-02T15:04:05", "2006-01-02T15:04", "2006-01-02 15:04:05", "2006-01-02 15:04", "2006-01-02",
	"02.01.2006 15:04:05", "02.01.2006 15:04", "02.01.2006",
}

// ParsePoint reads a revision or a time. A time without a zone is in the zone of now.
func ParsePoint(typed string, now time.Time) (Point, error) {
	s := config.Typed(typed)
	switch strings.ToLower(s) {
	case "":
		return Point{}, &PointError{typed, noPoint}
	case "now", "newest", "latest":
		return Point{}, nil
	}
	if m := number.FindStringSubmatch(s); m != nil {
		n, err := strconv.ParseUint(strings.ReplaceAll(m[1], ",", ""), 10, 64)
		if err != nil || n == 0 {
			return Point{}, &PointError{typed, "is no revision: they are numbered from 1"}
		}
		return Point{Revision: manifest.Revision(n)}, nil
	}
	t, ok := parseTime(s, now)
	switch {
	case !ok:
		return Point{}, &PointError{typed, noPoint}
	case t.After(now):
		return Point{}, &PointError{typed, "is in the future"}
	}
	return Point{Time: t}, nil
}

// ParseTime reads a time in the past. A duration counts back from now.
func ParseTime(typed string, now time.Time) (time.Time, error) {
	t, ok := parseTime(config.Typed(typed), now)
	if !ok {
		return t, &PointError{typed, `is no time: write it like 2h, "3 days", 14:30 or "2026-01-31 14:30"`}
	}
	return t, nil
}

func parseTime(s string, now time.Time) (time.Time, bool) {
	for _, layout := range dates {
		if t, err := time.ParseInLocation(layout, s, now.Location()); err == nil {
			return t, true
		}
	}
	if t, ok := clock(s, now); ok {
		if t.After(now) { // shortly after midnight, 23:50 was yesterday
			t = t.AddDate(0, 0, -1)
		}
		return t, true
	}
	for word, days := range map[string]int{"today": 0, "yesterday": -1} {
		if rest, ok := strings.CutPrefix(strings.ToLower(s), word); ok {
			day := now.AddDate(0, 0, days)
			rest = cmp.Or(strings.TrimPrefix(strings.TrimSpace(rest), "at "), "00:00")
			return clock(strings.TrimSpace(rest), day)
		}
	}
	ago := strings.TrimSpace(strings.TrimSuffix(strings.TrimPrefix(s, "-"), "ago"))
	for _, one := range []string{"an ", "a ", "one "} {
		if rest, ok := strings.CutPrefix(ago, one); ok {
			ago = "1 " + rest
		}
	}
	d, err := config.ParseDuration(ago)
	return now.Add(-d.Std()), err == nil && d >= 0
}

// clock reads a time of the day.
func clock(s string, day time.Time) (time.Time, bool) {
	for _, layout := range []string{"15:04:05", "15:04"} {
		if t, err := time.Parse(layout, s); err == nil {
			return time.Date(day.Year(), day.Month(), day.Day(), t.Hour(), t.Minute(), t.Second(), 0, day.Location()), true
		}
	}
	return time.Time{}, false
}

// SplitPath reads REV:PATH. Times and paths may have colons, too, so the longest beginning
// that is a revision or a time counts. Without one, all of it is a path, as of now.
func SplitPath(typed string, now time.Time) (Point, string) {
	for i := strings.LastIndexByte(typed, ':'); i > 0; i = strings.LastIndexByte(typed[:i], ':') {
		if p, err := ParsePoint(typed[:i], now); err == nil && typed[i+1:] != "" {
			return p, typed[i+1:]
		}
	}
	return Point{}, typed
}

// ParseRange reads REV or REV..REV. Without an end, it ends now.
func ParseRange(typed string, now time.Time) (from, to Point, err error) {
	begin, end, ok := strings.Cut(typed, "..")
	if from, err = ParsePoint(begin, now); err != nil || !ok || end == "" {
		return from, Point{}, err
	}
	to, err = ParsePoint(strings.TrimPrefix(end, "."), now)
	return from, to, err
}

// At returns the newest revision that is not later than a time. commits are the newest
// first. Each has the time of its author's clock, so the order of times can differ a
// little from that of revisions, which decides.
func At(commits []manifest.Commit, t time.Time) (manifest.Revision, bool) {
	c, ok := lists.Find(commits, func(c manifest.Commit) bool { return c.Time <= t.UnixNano() })
	return c.Revision, ok
}
