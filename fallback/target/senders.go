package target

import (
	"cmp"
	"encoding/binary"
	"hash/fnv"
	"regexp"
	"slices"
	"sort"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// This file decides whose files a push finds at the target. It has only pure functions.

// maxSenders bounds the senders that a tree remembers. The files of a forgotten one have an unknown sender.
const maxSenders = 64

// sender is a source that has pushed to a tree.
type sender struct {
	ID   string `json:"id,omitempty"` // empty if it has not said who it is
	Name string `json:"name"`         // for people
	// IsStable is set if the ID stays when the source moves to another machine or directory.
	IsStable bool `json:"stable,omitempty"`
	// First and Last are the values of senderList.Changes at which it first and last changed the list.
	First uint64 `json:"first"`
	Last  uint64 `json:"last"`
	// Paths has what it has brought. Several senders can have brought the same path.
	Paths pathSums `json:"paths"`
}

// senderList says who has brought the entries of a tree.
type senderList struct {
	Changes uint64   `json:"changes"`
	Senders []sender `json:"senders"`
}

// pathSums is a set of paths. It has a sum of 8 bytes for each, in ascending order.
type pathSums []byte

func sumOfPath(p manifest.Path) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(p)) // a hash never fails
	return h.Sum64()
}

func pathSumsOf(paths []manifest.Path) pathSums {
	sums := lists.Map(paths, sumOfPath)
	slices.Sort(sums)

	set := make(pathSums, 0, sumSize*len(sums))
	for _, sum := range slices.Compact(sums) {
		set = binary.BigEndian.AppendUint64(set, sum)
	}
	return set
}

func (s pathSums) has(p manifest.Path) bool { return s.hasSum(sumOfPath(p)) }

func (s pathSums) hasSum(sum uint64) bool {
	_, found := sort.Find(len(s)/sumSize, func(i int) int { return cmp.Compare(sum, binary.BigEndian.Uint64(s[i*sumSize:])) })
	return found
}

// includes reports whether s has all paths of another set.
func (s pathSums) includes(other pathSums) bool {
	for sum := range slices.Chunk(other, sumSize) {
		if len(sum) < sumSize || !s.hasSum(binary.BigEndian.Uint64(sum)) {
			return false
		}
	}
	return true
}

// relation is what an earlier sender is to the one that pushes now.
type relation int

const (
	// undecided means that it may be another sender, or the same one with a wrong folder. Its files are held.
	undecided relation = iota
	// separate means that it is another sender. Its files stay.
	separate
	// continued means that the source has its files, so the pusher takes them over. See continues for those that it may lack.
	continued
	// patching means that it has pushed a fix of a file that the pusher has dropped since. The file is held. Only an origin has this.
	patching
)

// origin says who else has brought an entry.
type origin struct {
	name     string
	relation relation
}

// earlierSender is a sender other than the one that pushes now.
type earlierSender struct {
	sender
	relation  relation
	overlap   overlap
	isUnknown bool // it stands for the pushed entries that no sender on the list has brought

	hasOnlyMine bool // the pusher has brought all its paths too
}

// ownership is a push as seen by the list of senders.
type ownership struct {
	disk        []worktree.Surveyed // in path order
	wants       []want
	gone        map[manifest.Path]bool
	isCluster   bool // the source is a cluster; a folder that was pushed here before may be its predecessor
	sameCluster bool // see planInput

	addedInHold map[manifest.Path]bool // see treeState

	before  senderList
	me      sender
	isKnown bool // me is on the list
	earlier []earlierSender

	added   map[manifest.Path]bool // the files that only the source has, without their versions
	renewed map[manifest.Path]bool // those of them of which the pusher drops a version that it has brought
}

// isNamed reports whether the pusher has a name from --sender.
func (o *ownership) isNamed() bool { return o.me.IsStable && !o.isCluster }

// relate finds the pusher on the list, and judges the other senders. The fields up to me must be set.
func (o *ownership) relate() {
	for _, s := range o.before.Senders {
		if s.ID != "" && s.ID == o.me.ID {
			o.me.First, o.me.Last, o.me.Paths = s.First, s.Last, s.Paths
			o.isKnown = true
		} else {
			o.earlier = append(o.earlier, earlierSender{sender: s, relation: undecided})
		}
	}
	if unlisted := o.unlisted(); len(unlisted) > 0 {
		unknown := sender{Name: "an unknown sender", Paths: pathSumsOf(unlisted)}
		o.earlier = append(o.earlier, earlierSender{sender: unknown, relation: undecided, isUnknown: true})
	}

	o.findVersions()
	for i := range o.earlier {
		s := &o.earlier[i]
		s.overlap = o.overlapWith(s.Paths)
		s.hasOnlyMine = o.me.Paths.includes(s.Paths)
	}

	for i := range o.earlier {
		s := &o.earlier[i]
		if o.continues(s) {
			s.relation = continued
			o.me.First = min(cmp.Or(o.me.First, s.First), cmp.Or(s.First, o.me.First))
		}
	}
	for i := range o.earlier {
		s := &o.earlier[i]
		if s.relation != continued && o.isSeparate(s) {
			s.relation = separate
		}
	}
}

// findVersions sets added and renewed.
func (o *ownership) findVersions() {
	o.added, o.renewed = map[manifest.Path]bool{}, map[manifest.Path]bool{}
	if len(o.earlier) == 0 {
		return
	}

	for _, w := range o.wants {
		if o.isNewFile(w) {
			o.added[withoutVersion(w.path)] = true
		}
	}
	for p := range o.gone {
		if name := withoutVersion(p); o.added[name] && o.me.Paths.has(p) {
			o.renewed[name] = true
		}
	}
}

func (o *ownership) isNewFile(w want) bool {
	v := surveyedAt(o.disk, w.path)
	return !w.entry.IsDir() && (v == nil || !isFile(v))
}

// unlisted returns the entries that a push has brought, and no sender on the list. Earlier versions kept no list.
func (o *ownership) unlisted() (paths []manifest.Path) {
	for i := range o.disk {
		v := &o.disk[i]
		hasBrought := func(s sender) bool { return s.Paths.has(v.Path) }
		if v.Result == loop.Seen && !v.Was.Entry.Absent() && !slices.ContainsFunc(o.before.Senders, hasBrought) {
			paths = append(paths, v.Path)
		}
	}
	return paths
}

// overlap compares the files of an earlier sender with those of the source.
type overlap struct {
	theirs int // files that the sender has brought
	common int // those of them that the source has, perhaps with another version in the name
	own    int // other files of the source
	gone   int // files of the sender that the source lacks under that very name
}

func (c overlap) hasAll() bool       { return c.common == c.theirs }
func (c overlap) hasMost() bool      { return 2*c.common > c.theirs }
func (c overlap) hasHalf() bool      { return 2*c.common >= c.theirs }
func (c overlap) hasNoOwnFile() bool { return c.common > 0 && c.own == 0 }

// These match the parts of a path that change with each release, as in shop_1.0.1.car, v2/shop.xml and shop-41.war.
var (
	versionNumber = regexp.MustCompile(`\d+(\.\d+)+(-SNAPSHOT)?|\bv\d+\b`)
	buildNumber   = regexp.MustCompile(`[-_#]\d+(\.[cejw]ar)$`)
)

func withoutVersion(p manifest.Path) manifest.Path {
	return manifest.Path(buildNumber.ReplaceAllString(versionNumber.ReplaceAllString(string(p), "0"), "$1"))
}

func (o *ownership) overlapWith(theirs pathSums) (c overlap) {
	dropped := map[manifest.Path]int{}
	var own []manifest.Path
	for i := range o.disk {
		v := &o.disk[i]
		if !isFile(v) {
			continue
		}
		switch isTheirs := theirs.has(v.Path); {
		case isTheirs && o.gone[v.Path]:
			c.theirs++
			c.gone++
			dropped[withoutVersion(v.Path)]++
		case isTheirs:
			c.theirs++
			c.common++
		case !o.gone[v.Path]:
			own = append(own, v.Path)
		}
	}
	c.own = len(own)

	for _, w := range o.wants {
		if !o.isNewFile(w) {
			continue
		}
		if name := withoutVersion(w.path); dropped[name] > 0 {
			dropped[name]--
			c.common++
		} else {
			c.own++
		}
	}
	return c
}

// continues reports whether the pusher takes over the files of an earlier sender, which it may have been before a move.
// Two teams can have most files in common. So a pusher without a name takes over only if that deletes no file.
// A name may also replace a file by its next version, and that is saved.
func (o *ownership) continues(s *earlierSender) bool {
	c := s.overlap
	switch {
	case s.isUnknown && o.sameCluster:
		return true
	case !o.isNamed() && c.gone > 0:
		return false
	case s.isUnknown: // it may stand for several senders, so a small part of its files shows nothing
		return c.hasMost() || c.hasNoOwnFile() && c.hasHalf()
	case s.IsStable, o.isKnown: // a sender that is on the list beside it has not moved
		return false
	}
	return c.hasAll()
}

// isSeparate reports whether the pusher and an earlier sender are two. A name shows that, and so do pushes in turn with different files.
func (o *ownership) isSeparate(s *earlierSender) bool {
	hasPushedMeanwhile := o.me.First > 0 && s.Last > o.me.First
	switch {
	case s.isUnknown:
		return false
	case o.me.IsStable && s.IsStable:
		return true
	case o.isNamed(): // without a file of its own it may be that sender, which has got a name
		return hasPushedMeanwhile || !s.overlap.hasNoOwnFile()
	}
	return hasPushedMeanwhile && !s.overlap.hasNoOwnFile()
}

// relationAt returns the relation that decides about one path of an earlier sender.
func (o *ownership) relationAt(s earlierSender, p manifest.Path) relation {
	name := withoutVersion(p)
	switch {
	case !o.gone[p]:
	case s.isUnknown:
		mayBeOthers := o.isNamed() || o.addedInHold[p] && !o.sameCluster
		if mayBeOthers && !o.added[name] {
			return undecided
		}
	case s.relation == continued:
	case s.hasOnlyMine && o.me.Paths.has(p), o.renewed[name] && !s.IsStable:
		return patching
	}
	return s.relation
}

// origins returns who else has brought the entries that the push would delete or replace.
func (o *ownership) origins() map[manifest.Path]origin {
	origins := map[manifest.Path]origin{}
	note := func(p manifest.Path) {
		for _, s := range o.earlier {
			known, isNoted := origins[p]
			if s.Paths.has(p) && (!isNoted || known.relation == continued) {
				origins[p] = origin{s.Name, o.relationAt(s, p)}
			}
		}
	}

	for p := range o.gone {
		note(p)
		if _, isNoted := origins[p]; !isNoted && o.addedInHold[p] && !o.me.IsStable {
			origins[p] = origin{"this folder while its deletions were held", continued}
		}
	}
	for _, w := range o.wants {
		if v := surveyedAt(o.disk, w.path); v != nil && v.Result == loop.Seen {
			note(w.path)
		}
	}
	return origins
}

// after returns the list after a push, and reports whether it differs. placed is that of treeReceiver, and skip
// has the paths that the source could not read.
func (o *ownership) after(placed map[manifest.Path]*loop.Ancestor, skip map[manifest.Path]bool) (next senderList, differs bool) {
	inSource, others := o.remaining(placed, skip)

	var senders []sender
	var patched []manifest.Path
	for _, s := range o.earlier {
		left := lists.Filter(others, s.Paths.has)
		patched = append(patched, lists.Filter(left, func(p manifest.Path) bool { return o.relationAt(s, p) == patching })...)
		if s.isUnknown || s.relation == continued && len(left) == 0 {
			continue
		}
		s.Paths = pathSumsOf(append(left, lists.Filter(inSource, s.Paths.has)...))
		if len(s.Paths) > 0 {
			senders = append(senders, s.sender)
		}
	}

	// A dropped path that could not be deleted stays the pusher's, unless another sender has brought it too.
	// A patched one stays in any case, so that the next push holds it again.
	isStillMine := func(p manifest.Path) bool {
		return o.me.Paths.has(p) && !slices.ContainsFunc(senders, func(s sender) bool { return s.Paths.has(p) })
	}
	me := o.me
	me.Paths = pathSumsOf(slices.Concat(inSource, patched, lists.Filter(others, isStillMine)))

	isSame := func(a, b sender) bool { return a.ID == b.ID && a.Name == b.Name && slices.Equal(a.Paths, b.Paths) }
	if slices.EqualFunc(append(slices.Clip(senders), me), o.before.Senders, isSame) {
		return o.before, false
	}

	next.Changes = o.before.Changes + 1
	me.First, me.Last = cmp.Or(me.First, next.Changes), next.Changes
	next.Senders = append(senders[max(0, len(senders)+1-maxSenders):], me)
	return next, true
}

// remaining returns the paths that the tree has after a push: those that the source has too, and the others.
func (o *ownership) remaining(placed map[manifest.Path]*loop.Ancestor, skip map[manifest.Path]bool) (inSource, others []manifest.Path) {
	for i := range o.disk {
		v := &o.disk[i]
		_, isChanged := placed[v.Path]
		switch {
		case isChanged || v.Result == loop.Gone:
		case o.gone[v.Path] || isUnseen(v) || manifest.AtOrUnderAny(v.Path, skip):
			others = append(others, v.Path)
		default:
			inSource = append(inSource, v.Path)
		}
	}
	for p, now := range placed {
		if now != nil && !now.Entry.Absent() {
			inSource = append(inSource, p)
		}
	}
	return inSource, others
}
