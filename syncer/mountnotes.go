package syncer

import (
	"maps"

	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/syncer/worktree"
)

// alone reports whether no other node uses the root. It reads the nonces again, because a node that
// has just mounted the directory may not have reported to the log yet.
func (p *mountDetector) alone(root vfs.FS) bool {
	if p.s.cfg.Mounts == nil {
		return true
	}
	now, err := p.readNonces(root)
	if err != nil || !p.s.cfg.Log.CaughtUp() {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if !maps.Equal(now, p.view.found) {
		p.view.found = now
		p.wake.Send()
		return false
	}
	return !p.location.Unknown && p.location.Mount == ""
}

// restoreNonce writes this node's nonce again after it has gone with the root's marker. The nonce
// stays the same, so the other nodes of a mount go on working.
func (p *mountDetector) restoreNonce(g *worktree.OpenedRoot) {
	p.leaving.Lock()
	defer p.leaving.Unlock()
	p.mu.Lock()
	nonce, written := p.view.nonce, p.nonceRoot == g
	p.mu.Unlock()
	if !written {
		return
	}
	if err := g.FS.WriteNote(noncePrefix+p.s.cfg.Self, []byte(nonce)); err != nil {
		p.mu.Lock()
		p.nonceRoot, p.nonceTrouble = nil, err.Error()
		p.mu.Unlock()
		p.wake.Send()
	}
}
