package rsync

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/fallback/target"
	"github.com/gatesync/gatesync/internal/push"
	"github.com/gatesync/gatesync/manifest"
)

// report prints what a transfer has done in rsync's formats, and chooses the exit code.
type report struct {
	command        *Command
	stdout, stderr io.Writer
	to             push.Options
	began          time.Time

	sum                    target.Summary
	all, created, deleted  counts
	files, size            int64 // of the files whose content has changed
	failed, held, vanished int
}

// counts has a number for each kind of entry.
type counts struct{ files, dirs, links int64 }

func (c *counts) add(kind manifest.Kind) {
	switch kind {
	case manifest.Dir:
		c.dirs++
	case manifest.Symlink:
		c.links++
	default:
		c.files++
	}
}

func (c counts) String() string {
	var kinds []string
	for i, n := range []int64{c.files, c.dirs, c.links} {
		if n > 0 {
			kinds = append(kinds, []string{"reg", "dir", "link"}[i]+": "+commas(n))
		}
	}
	if len(kinds) == 0 {
		return "0"
	}
	return fmt.Sprintf("%s (%s)", commas(c.files+c.dirs+c.links), strings.Join(kinds, ", "))
}

// notice prints a line, unless -q is given.
func (r *report) notice(format string, args ...any) {
	if !r.command.quiet {
		fmt.Fprintf(r.stdout, format+"\n", args...)
	}
}

func (r *report) warn(message string) { fmt.Fprintf(r.stderr, "gatesync: %s\n", message) }

func (r *report) fail(message string) {
	r.failed++
	r.warn(message)
}

// transferred reports the result of the push. ownRoot says that the root of the tree is a directory of the source.
func (r *report) transferred(sum target.Summary, src *source, l layout, ownRoot bool) {
	r.sum = sum
	name := func(p manifest.Path) string { return display(string(manifest.Path(l.below).Join(string(p)))) }
	inDestination := 0
	if l.below != "" {
		inDestination = 1
	}
	if sum.CreatedLevels > inDestination && l.rename == "" && (r.command.verbose || r.command.itemize) {
		r.notice("created directory %s", display(strings.TrimRight(r.to.To.Dir+r.to.To.SSH.Path, "/")))
	}
	r.remarks(src, name)
	if ownRoot {
		r.all.dirs++
		if sum.CreatedLevels > 0 {
			r.change(target.Change{What: target.WhatAdd, Kind: manifest.Dir}, display(cmp.Or(l.below, ".")))
		}
	}
	for _, c := range slices.Backward(sum.Changes) { // the content before its directory
		if c.What == target.WhatDelete {
			r.change(c, name(c.Path))
		}
	}
	slices.SortFunc(sum.Changes, func(a, b target.Change) int { return strings.Compare(sortKey(a), sortKey(b)) })
	for _, c := range sum.Changes {
		switch {
		case c.What == target.WhatDelete:
		case l.rename != "":
			_, original := src.origin(c.Path)
			r.change(c, name(original))
		default:
			r.change(c, name(c.Path))
		}
	}
	if r.command.stats && src.tree != nil {
		src.tree.All(func(_ manifest.Path, n manifest.Node) bool {
			r.all.add(n.Entry.Kind)
			r.sum.Total += int64(len(n.Entry.Target)) // rsync counts symlinks, too
			return true
		})
	}
}

// sortKey orders paths as rsync lists them, with the files of a directory before its subdirectories.
func sortKey(c target.Change) string {
	dir, file := string(c.Path), ""
	if c.Kind != manifest.Dir {
		dir, file = string(c.Path.Dir()), c.Path.Base()
	}
	if dir != "" {
		dir = "\x01" + strings.ReplaceAll(dir, "/", "/\x01") + "/"
	}
	return dir + "\x00" + file
}

// remarks reports the paths that were not simply changed.
func (r *report) remarks(src *source, name func(manifest.Path) string) {
	if r.sum.AttributeError != "" {
		r.fail(r.sum.AttributeError)
	}
	var skipped []string
	for _, p := range src.parts {
		for path := range p.skipped {
			skipped = append(skipped, name(p.inTree(path)))
		}
	}
	slices.Sort(skipped)
	for _, s := range skipped {
		r.notice(`skipping non-regular file "%s"`, s)
	}
	kept := 0
	for _, l := range r.sum.Lines {
		switch {
		case l.Why == whySkipped:
		case l.What == target.WhatKept:
			kept++
		case l.What == target.WhatVanished, l.What == target.WhatFailed && src.vanished(l.Path):
			r.vanished++
			r.warn(`file has vanished: "` + name(l.Path) + `"`)
		case l.Guarded():
			r.held++
			r.warn(name(l.Path) + ": held by the deletion guard")
		case l.What == target.WhatHeld && !src.has(l.Path):
			r.notice("cannot delete non-empty directory: %s", name(l.Path))
		case l.What == target.WhatFailed, l.What == target.WhatHeld:
			r.fail(name(l.Path) + ": " + l.Why)
		}
	}
	if kept > 0 && !r.command.quiet && !r.command.dryRun {
		r.warn(fmt.Sprintf("files that were made or edited at the destination were saved as conflicts (%d); list them with: %s",
			kept, r.to.ConflictsCommand(r.sum)))
	}
}

// change counts a changed path, and prints it for -v or -i.
func (r *report) change(c target.Change, name string) {
	isNew := c.What == target.WhatAdd || c.NewKind
	switch {
	case c.What == target.WhatDelete:
		r.deleted.add(c.Kind)
	case isNew:
		r.created.add(c.Kind)
	}
	if c.Kind == manifest.File && (isNew || c.NewContent) {
		r.files, r.size = r.files+1, r.size+c.Size
	}
	if c.Kind == manifest.Dir {
		name += "/"
	} else if c.Link != "" {
		name += " -> " + display(c.Link)
	}
	switch {
	case r.command.itemize:
		r.notice("%s %s", r.item(c), name)
	case !r.command.verbose:
	case c.What == target.WhatDelete:
		r.notice("deleting %s", name)
	case isNew || c.NewContent || c.Kind == manifest.Dir:
		r.notice("%s", name)
	}
}

// item returns the eleven letters of --itemize-changes.
func (r *report) item(c target.Change) string {
	if c.What == target.WhatDelete {
		return "*deleting  "
	}
	action, kind := ">", "f"
	switch {
	case c.Kind == manifest.Dir:
		action, kind = "c", "d"
	case c.Kind == manifest.Symlink:
		action, kind = "c", "L"
	case r.to.To.IsSSH():
		action = "<"
	}
	if c.What == target.WhatAdd || c.NewKind {
		return action + kind + "+++++++++"
	}
	when := func(is bool, letter string) string {
		if is {
			return letter
		}
		return "."
	}
	return when(c.NewContent, action) + kind + when(c.NewContent && (r.command.checksum || kind == "L"), "c") +
		when(c.NewSize && kind == "f", "s") + when(c.NewContent, "t") + when(c.NewMode, "p") + "....."
}

// finish prints the totals, and returns the error for the exit code.
func (r *report) finish() error {
	if r.command.stats {
		r.notice("\nNumber of files: %s\nNumber of created files: %s\nNumber of deleted files: %s", r.all, r.created, r.deleted)
		r.notice("Number of regular files transferred: %s", commas(r.files))
		r.notice("Total file size: %s bytes\nTotal transferred file size: %s bytes", commas(r.sum.Total), commas(r.size))
		r.notice("Total bytes sent: %s\nTotal bytes received: %s", commas(r.sum.Sent), commas(r.sum.Received))
	}
	if r.command.stats || r.command.verbose {
		wire, dry := float64(r.sum.Sent+r.sum.Received), ""
		if r.command.dryRun {
			dry = " (DRY RUN)"
		}
		r.notice("\nsent %s bytes  received %s bytes  %s bytes/sec",
			commas(r.sum.Sent), commas(r.sum.Received), decimal(wire/max(time.Since(r.began).Seconds(), 0.001)))
		r.notice("total size is %s  speedup is %s%s", commas(r.sum.Total), decimal(float64(r.sum.Total)/max(wire, 1)), dry)
	}
	switch {
	case r.held > 0:
		return &Error{exitHeld, fmt.Errorf("the deletion guard has held %d of the destination's files, because it would lose too much; "+
			"check the source, or add --allow-mass-delete", r.held)}
	case r.failed > 0:
		return &Error{exitPartial, errors.New("some files were not transferred; see the errors above")}
	case r.vanished > 0:
		return &Error{exitVanished, errors.New("some files vanished before they could be transferred")}
	}
	return nil
}

func commas(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

func decimal(f float64) string {
	hundredths := int64(f*100 + 0.5)
	return fmt.Sprintf("%s.%02d", commas(hundredths/100), hundredths%100)
}

// display writes the control characters of a name as rsync does, so that each name takes one line.
func display(name string) string {
	var out strings.Builder
	for i := range len(name) {
		if c := name[i]; c < ' ' && c != '\t' || c == 0x7f {
			fmt.Fprintf(&out, `\#%03o`, c)
		} else {
			out.WriteByte(c)
		}
	}
	return out.String()
}
