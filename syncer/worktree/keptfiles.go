package worktree

import (
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// keptFiles finds the removals of one Apply that must wait for the gateway.
type keptFiles struct {
	witness artifact.Witness // may be nil
	answers map[artifact.Removal]bool
}

func (t *Tree) keptFiles() keptFiles {
	return keptFiles{witness: t.cfg.Witness, answers: map[artifact.Removal]bool{}}
}

// has reports whether one of some steps is such a removal. A folder stays or goes with all its files.
func (k keptFiles) has(steps []loop.Step, i int) bool {
	step := steps[i]
	if k.witness == nil || step.Op != loop.Remove {
		return false
	}

	isFile := step.Expect.Entry.Kind == manifest.File
	isMoved := i+1 < len(steps) && loop.Renames(step, steps[i+1])
	if isFile && k.keeps(artifact.Removal{Path: step.Path, IsFile: true, IsMoved: isMoved}) {
		return true
	}

	isAnswered := isFile && step.Gone == step.Path
	return step.Gone != "" && !isAnswered && k.keeps(artifact.Removal{Path: step.Gone})
}

// keeps asks the witness only once about a removal, because the answer may take file operations.
func (k keptFiles) keeps(r artifact.Removal) bool {
	answer, isKnown := k.answers[r]
	if !isKnown {
		answer = k.witness.Keeps(r)
		k.answers[r] = answer
	}
	return answer
}
