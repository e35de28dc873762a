package sim

import (
	"maps"

	"github.com/gatesync/gatesync/manifest"
)

// exception is a limit that docs/reference/limits.md names. An oracle may accept a violation only for one
// of these. The value is the section of the manual, and then the words with which that section allows it.
type exception string

const (
	overwrittenByGateway exception = "limits.md#an-edit-can-be-lost: the gateway overwrites it before the daemon has read it"
	lostWithDisk         exception = "limits.md#an-edit-can-be-lost: are lost with their node's disk"
	refreshedTwice       exception = "limits.md#an-edit-can-be-lost: Two machines renew an OCSP answer"
	lostWithPower        exception = "limits.md#damaged-files-can-reach-all-gateways: A power cut has damaged a file"
	damagedAsNew         exception = "limits.md#damaged-files-can-reach-all-gateways: its node starts after more than `history.keep`"
	damagedAndIgnored    exception = "limits.md#damaged-files-can-reach-all-gateways: A power cut has damaged an ignored file"

	approvedPath         exception = "limits.md#files-can-be-deleted-on-all-gateways: You ask for it, with `approve`"
	approvedRoot         exception = "limits.md#files-can-be-deleted-on-all-gateways: You approve a replaced directory"
	restoredAndApproved  exception = "limits.md#files-can-be-deleted-on-all-gateways: run `approve` and `restore` at once"
	concurrentDeletions  exception = "limits.md#files-can-be-deleted-on-all-gateways: Two nodes delete different files"
	beatenReplacement    exception = "limits.md#files-can-be-deleted-on-all-gateways: Two nodes create the replacement"
	windowReset          exception = "limits.md#files-can-be-deleted-on-all-gateways: the deletions of the last minute no longer count"
	writtenToNewRoot     exception = "limits.md#an-edit-can-become-a-saved-copy: a write into a restored tree"
	unrecordedWrite      exception = "limits.md#old-files-can-reach-all-gateways: A crashed node starts after more than `history.keep`"
	unrecordedAtPowerCut exception = "limits.md#old-files-can-reach-all-gateways: loses power before the daemon has recorded that write"

	heldPath exception = "guarantees.md#all-nodes-end-with-the-same-files: held and refused paths"

	lateSteward exception = "limits.md#what-can-be-lost-on-a-shared-directory: A suspended steward that resumes"
)

// use counts that an oracle has accepted a violation because of an exception.
func (w *world) use(e exception) {
	w.trace("exception: %s", e)
	if w.opt.Excused != nil {
		w.opt.Excused(string(e))
	}
}

// excuses has the exceptions that apply to the paths of one node. The next write or commit of a path
// ends its exceptions. Until the node looks at the path again, they still cover what it saw before.
type excuses map[excuse]excuseState

type excuse struct {
	path   manifest.Path
	reason exception
}

type excuseState int

const (
	excuseValid excuseState = iota + 1
	excuseEnded
)

func (x excuses) grant(p manifest.Path, reason exception) { x[excuse{p, reason}] = excuseValid }

// end is called for each write and each commit of a path.
func (x excuses) end(p manifest.Path) {
	for e := range x {
		if e.path == p {
			x[e] = excuseEnded
		}
	}
}

// dropEndedExcuses is called for each look at a path. An approval stays while the path is held,
// because it applies to the content that the next look finds.
func (n *node) dropEndedExcuses(p manifest.Path) {
	maps.DeleteFunc(n.excuses, func(e excuse, state excuseState) bool {
		return e.path == p && state == excuseEnded && (e.reason != approvedPath || !n.holds(p))
	})
}

// excuseFor returns the first of the reasons that applies to a path of the node, or "".
func (n *node) excuseFor(p manifest.Path, reasons ...exception) exception {
	for _, reason := range reasons {
		if n.excuses[excuse{p, reason}] != 0 {
			return reason
		}
	}
	return ""
}

// excused reports whether one of the reasons applies to a path of the node, and counts its use.
// An oracle calls it last, when it has found a violation.
func (n *node) excused(p manifest.Path, reasons ...exception) bool {
	reason := n.excuseFor(p, reasons...)
	if reason != "" {
		n.w.use(reason)
	}
	return reason != ""
}
