package setup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/atomicfile"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

// RefuseSharedPoll returns an error if the plan would give a short poll to a gateway on a shared directory.
// has are the trees of an existing node, whose settings count in place of the plan's.
func (p Plan) RefuseSharedPoll(has []config.Tree) error {
	if !p.Tuning.Poll.IsShort() {
		return nil
	}

	for _, t := range p.Trees {
		if present, ok := TreeAt(has, t.Path); ok && t.Standby == "" {
			t = present
		}
		if why := kinds.WhyShared(t); why != "" {
			return fmt.Errorf("--poll: %s, and %s: omit the flag, or move the files to a local disk first (docs/migration.md)",
				why, kinds.SharedPollRisk)
		}
	}
	return nil
}

// CheckTuningAccess returns an error if this user cannot replace a file that the plan edits, or would change who may use it.
func (p Plan) CheckTuningAccess() error {
	const remedy = "run the command as a user who can, or omit the flag"
	for _, edit := range p.Tuning.Files {
		model, dir := modelOf(edit), filepath.Dir(system.Resolved(edit.Path))
		for _, path := range []string{model, dir} {
			if err := unix.Access(path, unix.W_OK); err != nil {
				return fmt.Errorf("--poll cannot write to %s: %w: %s", path, err, remedy)
			}
		}

		attributes, _, err := stateOf(model)
		if err == nil {
			err = attributes.TryIn(dir)
		}
		if err != nil {
			return fmt.Errorf("--poll would change who may use %s, because %w: %s", edit.Path, err, remedy)
		}
	}
	return nil
}

// modelOf returns the file whose attributes the edited one has.
func modelOf(edit kind.FileEdit) string { return system.Resolved(cmp.Or(edit.Model, edit.Path)) }

func stateOf(path string) (a atomicfile.Attributes, modified time.Time, err error) {
	file, err := os.Open(path)
	if err != nil {
		return a, modified, err
	}
	defer file.Close()

	info, err := file.Stat()
	if err != nil {
		return a, modified, err
	}
	a, err = atomicfile.AttributesOf(file)
	return a, info.ModTime(), err
}

// ApplyEdit replaces a gateway's settings file, and returns the path of a copy beside it. It overwrites no earlier copy.
// Both have the owner, the group, the access list and the label of the earlier file. A new file has no copy.
func ApplyEdit(edit kind.FileEdit) (copyPath string, err error) {
	file := system.Resolved(edit.Path)
	now, err := os.ReadFile(file)
	isNew := edit.Model != "" && errors.Is(err, fs.ErrNotExist)
	if err != nil && !isNew {
		return "", err
	}
	if !bytes.Equal(now, edit.Before) {
		return "", fmt.Errorf("%s has changed meanwhile: run the command again", edit.Path)
	}

	attributes, modified, err := stateOf(modelOf(edit))
	if err != nil {
		return "", err
	}
	if isNew {
		return "", atomicfile.ReplaceAs(file, edit.After, attributes)
	}

	neighbours, err := os.ReadDir(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	copyName := text.FreeName(filepath.Base(file)+kind.CopySuffix, lists.Map(neighbours, os.DirEntry.Name))
	copyPath = filepath.Join(filepath.Dir(file), copyName)
	if err := atomicfile.ReplaceAs(copyPath, edit.Before, attributes); err != nil {
		return "", err
	}

	if !edit.KeepsTime {
		modified = time.Time{} // Chtimes leaves the time of the write
	}
	setTime := func(f *os.File) error { return os.Chtimes(f.Name(), time.Time{}, modified) }
	return copyPath, atomicfile.ReplaceWith(file, edit.After, attributes, setTime)
}

// HasPoll reports whether a gateway of some trees has a poll in its settings, which is written as the flag --poll is.
func (m Machine) HasPoll(trees []config.Tree, poll string) bool {
	return slices.ContainsFunc(trees, func(t config.Tree) bool {
		found, ok := kinds.PollOf(system.Machine(m), t)
		return ok && found.Every.String() == poll
	})
}
