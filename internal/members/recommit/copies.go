package recommit

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/blob"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/repair"
)

// Blobs is the node's blob store.
type Blobs interface {
	Has(manifest.Digest) bool
	Open(manifest.Digest) (*blob.Reader, error)
	Flush() error
}

var obstacleTexts = [...]string{
	Replaced:      "later work has replaced one of its files or its application",
	ContentIsGone: "no member has all of its content",
	NeedsEarlier:  "it builds on another one that has not",
	NotConfirmed:  "its rollout had not ended",
	EmptiesTree:   "it would leave the tree empty",
	NeedsOther:    "the revision with another version of its application has not",
	WasUndone:     "a later one had undone it",
	StateWasWrong: "this node's state was not the cluster's",
	NotCommitted:  "the cluster has not accepted it",
}

func (c Copy) reason() repair.CopyReason {
	if c.Why == HistoryIsShort { // the node may just have been away for long, so nothing says that the file is newer
		return repair.SavedAtJoin.Reason()
	}

	detail := obstacleTexts[c.Why]
	switch {
	case c.WasDeleted:
		detail += "; that revision had deleted this file"
	case c.LacksContent:
		detail += "; the content of this file is gone"
	}
	return repair.CopyReason{Cause: repair.SavedFromLostLog, Detail: detail}
}

// allFiles returns a copy of each file of a tree that the cluster lacks.
func (n *Node) allFiles(old History, tree string) (copies []Copy) {
	view, _ := old.View(tree)
	for p, file := range view.Manifest.All {
		if e := file.Entry; e.IsLeaf() {
			copies = append(copies, Copy{Path: p, Entry: e, Why: NotCommitted, LacksContent: lacksContent(e, n.Blobs.Has)})
		}
	}
	return copies
}

// export writes the copies of a tree into files, because a node without that tree has no saved copies.
// A list has their paths, because two copies may have the same one.
func (n *Node) export(tree string, copies []Copy) error {
	if len(copies) == 0 {
		return nil
	}

	dir := filepath.Join(n.Dir.LostFiles(), tree)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}

	var list strings.Builder
	for _, c := range copies {
		place := "no content"
		switch {
		case c.WasDeleted || c.LacksContent:
		case !c.Entry.HasContent():
			place = fmt.Sprintf("a link to %q", c.Entry.LinkTarget())
		default:
			place = c.Entry.Digest.String()
			if err := n.exportContent(filepath.Join(dir, place), c.Entry); err != nil {
				return err
			}
		}
		fmt.Fprintf(&list, "%q\t%s\t%s\n", c.Path, place, c.reason())
	}

	// The name keeps a later restore from replacing this list.
	name := fmt.Sprintf("list-%.8s.txt", manifest.DigestOf([]byte(list.String())))
	if err := atomicfile.Replace(filepath.Join(dir, name), []byte(list.String()), 0o600, nil); err != nil {
		return err
	}
	n.Logger.Warn("changes that only this node's old log had are saved as files", "tree", tree, "directory", dir)
	return errors.Join(atomicfile.SyncDir(n.Dir.LostFiles()), atomicfile.SyncDir(string(n.Dir)))
}

func (n *Node) exportContent(path string, e manifest.Entry) error {
	return atomicfile.Put(path, nil, func(f *os.File) error {
		if e.Size == 0 {
			return nil
		}

		content, err := n.Blobs.Open(e.Digest)
		if err != nil {
			return err
		}
		defer content.Close()
		_, err = io.Copy(f, content)
		return errors.Join(err, f.Sync())
	})
}
