package browse

import (
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/manifest"
)

// WhyNoRevert says why a revert of a revision must fail. It returns "" if the revert may succeed.
func (b Browser) WhyNoRevert(revision manifest.Revision) string {
	c, err := b.Commit(revision)
	if err != nil {
		return err.Error()
	}
	now, err := b.view(c.Tree)
	if err != nil {
		return err.Error()
	}
	why := "Nothing is left to revert."
	for _, ch := range c.Changes {
		switch is := now.Manifest.Entry(ch.Path); {
		case is.Same(ch.Old.Entry):
		case ch.Old.Entry.Absent() && ch.New.IsDir() && now.Manifest.HasChildren(ch.Path): // it stays or goes with its files
		case is.Same(ch.New):
			why = ""
		default:
			return "A later revision has changed " + text.Name(string(ch.Path)) + ", so revert that one first."
		}
	}
	return why
}
