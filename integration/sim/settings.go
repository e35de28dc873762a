package sim

import (
	"cmp"
	"errors"
	"time"

	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/syncer/loop"
)

// This file has the settings of the loop, and the small models behind some of its callbacks.

const (
	// lockedFile is written only by commands that have taken the lock lockName.
	lockedFile manifest.Path = "locked"
	// stockFile comes with a newer version of the gateway, which only joiners have.
	stockFile manifest.Path = "stock"
	// treeLink leads into another tree.
	treeLink manifest.Path = "certs"
)

const lockName = "deploy"

var errUnconnected = errors.New("the other tree is not connected")

// loopConfig returns the settings for this run of the daemon.
func (n *node) loopConfig() loop.Config {
	opt := n.w.opt
	cfg := loop.DefaultConfig(n.id, treeName)
	cfg.BatchChanges = cmp.Or(opt.Batch, cfg.BatchChanges)
	cfg.FolderChanges = cmp.Or(2*opt.Batch, cfg.FolderChanges)
	cfg.JoinPortion = 1
	cfg.WholeImport = opt.restores > 0
	cfg.MaxDelete = opt.Limit
	cfg.Adopt = n.adopt
	cfg.Edits = n.edits
	cfg.Ignore = n.ignore.inForce
	cfg.ClusterWins = n.clusterWins
	cfg.Order = manifest.OrderOf(opt.preset)

	cfg.Placing = n.on != nil || n.standby != nil
	if cfg.Placing || opt.history {
		cfg.Former = n.former
	}
	if opt.history {
		cfg.History = n.keptCommits
		cfg.ClusterIgnore = compile(n.w.ignore.patterns)
	}
	if opt.drafts {
		cfg.Drafts = true
		cfg.BusyAfter = busyAfter
	}
	if opt.drafts && n.index%2 == 1 { // the end of the quiet time stands for the writer's reload there
		cfg.IsRoutine = func(p manifest.Path) bool { return p == busyFile }
	}
	if opt.stockFiles {
		cfg.OtherVersion = otherVersion
	}
	if opt.versionChanges > 0 {
		cfg.Retires = n.retires
	}
	if opt.refreshes > 0 {
		cfg.Refreshed = compile([]string{string(refreshedFile)})
	}
	cfg.LostLock = n.lostLock
	cfg.LocalTarget = n.localTarget
	if opt.judges {
		cfg.WholeOf = wholeOf
	}

	if opt.configured != nil {
		opt.configured(&cfg)
	}
	return cfg
}

// otherVersion implements loop.Config.OtherVersion.
func otherVersion(p manifest.Path, _ manifest.Entry) loop.Guard {
	if p == stockFile {
		return loop.GuardVersion
	}
	return ""
}

// lostLock implements loop.Config.LostLock.
func (n *node) lostLock(_ string, p manifest.Path, _ manifest.Node) string {
	if p == lockedFile && n.hasLostLock {
		return lockName
	}
	return ""
}

// localTarget implements loop.Config.LocalTarget.
func (n *node) localTarget(e manifest.Entry) (string, error) {
	if n.unconnected {
		return "", errUnconnected
	}
	return e.Target, nil
}

// writeUnderLock lets a command write its file. Some commands have lost their lock by then.
func (n *node) writeUnderLock() {
	if n.stopped {
		return
	}

	n.hasLostLock = n.hasLostLock || n.w.chance(0.4)
	text := n.w.text()
	if n.hasLostLock {
		n.w.late[manifest.DigestOf([]byte(text))] = true
	}
	n.replace(lockedFile, text)
}

// linkOtherTree makes a link into another tree, which one other node connects only later.
func (w *world) linkOtherTree() {
	author, other := w.someNode(), w.someNode()
	if author.root.away || author.stopped {
		return
	}

	if other != author {
		other.unconnected = true
		w.after(w.some(10*time.Second), func() {
			other.unconnected = false
			other.takeRules()
		})
	}
	author.disk.set(treeLink, author.disk.make(manifest.Symlink, 0o777, manifest.TreeLinkPrefix+"certs", author.wall()))
	author.reportChange(treeLink)
}

// settingViolation returns why a callback of the settings forbids a change, or "".
func (n *node) settingViolation(c manifest.Change) string {
	switch {
	case c.Path == lockedFile && n.w.late[c.New.Digest]:
		return "its command had lost the lock (Order)"
	case c.Path == stockFile && n.rules.before[c.Path] && !n.isFirstImport():
		return "it came with another version of the gateway"
	}
	return ""
}

// isFirstImport reports whether the log that the node knows has never had a file.
func (n *node) isFirstImport() bool { return n.reader.at == 0 }

// checkConnected checks that no step writes a link into a tree that the node has not connected.
func (n *node) checkConnected(steps []loop.Step) {
	for _, s := range steps {
		if s.New.Entry.IsTreeLink() && n.unconnected {
			n.w.fail("node %d plans the link %q into a tree that it has not connected", n.index, s.Path)
		}
	}
}
