package deployer

import (
	"slices"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/manifest"
)

// This file recognizes that the gateway has written the version in its memory into a file, without a line.
// Enterprise Integrator does so after the first request for each proxy service that it has read at its start.

const (
	proxies = "proxy-services"
	// maxEarlier bounds file.Earlier.
	maxEarlier = 4
)

// EchoSources returns the digests of the versions whose print by the gateway would be no edit of a file.
func (l *Ledger) EchoSources(p manifest.Path) []string {
	f := l.Files[p]
	if f == nil {
		return nil
	}
	return l.echoSources(p, f)
}

func (l *Ledger) echoSources(p manifest.Path, was *file) []string {
	speaks := !l.tenantOf(p).Spoke.IsZero() // otherwise a save would have no line either
	writesFile := l.Dialect != carbon.MicroIntegratorLog && IsSynapse(l.Layout.KindOf(p))
	if !speaks || !writesFile || was.Memory == absent || was.Refusal != nil {
		return nil
	}

	// A user may undo an own change with an editor, or copy a deleted file back.
	mayBeUser := !was.Received || was.lastWhole() == ""
	if mayBeUser && !l.mayEcho(p, was) {
		return nil
	}
	if !l.mayEcho(p, was) || was.Gone() || was.Name == "" {
		return was.Earlier
	}
	return append(slices.Clip(was.Earlier), was.Digest)
}

// WritesFromMemory reports whether the gateway writes such a file after its first request.
func (l *Ledger) WritesFromMemory(p manifest.Path) bool {
	return l.Dialect != carbon.MicroIntegratorLog && l.Layout.KindOf(p) == proxies
}

// mayEcho reports whether the gateway may still owe the write that follows a first request.
func (l *Ledger) mayEcho(p manifest.Path, was *file) bool {
	return l.Layout.KindOf(p) == proxies && !was.Reloaded
}

// echoIn returns artifact.Reprint for such a write over the same version, artifact.Outdated for one over a newer
// version or a deletion, and otherwise artifact.Edit.
func (l *Ledger) echoIn(c Change, was *file) artifact.Fate {
	if c.Name == "" || c.IsCommitted || l.in.Prints == nil {
		return artifact.Edit
	}
	if isInPlace := c.Inode == was.Inode || was.Gone(); !isInPlace {
		return l.echoOverUnseen(c, was)
	}

	for _, digest := range slices.Backward(l.echoSources(c.Path, was)) {
		// A user may have put the very bytes back, to undo an own change.
		mayBeRevert := digest == c.Digest && !(was.Received && l.mayEcho(c.Path, was))
		if mayBeRevert || !l.in.Prints(c.Path, digest) {
			continue
		}
		if digest != was.lastWhole() {
			return artifact.Outdated
		}
		if l.mayEcho(c.Path, was) {
			return artifact.Reprint
		}
		return artifact.Edit
	}
	return artifact.Edit
}

// echoOverUnseen is echoIn for a file with another inode. An update or a deletion may have arrived since the last look.
func (l *Ledger) echoOverUnseen(c Change, was *file) artifact.Fate {
	mayPrintLast := l.mayEcho(c.Path, was) && slices.Contains(l.echoSources(c.Path, was), was.Digest)
	if mayPrintLast && c.Digest != was.Digest && l.in.Prints(c.Path, was.Digest) {
		return artifact.Outdated
	}
	return artifact.Edit
}

// lastWhole returns the digest of the newest version that was not half written. It is empty if the file was deleted since.
func (f *file) lastWhole() string {
	if f.Name == "" && !f.Gone() && len(f.Earlier) > 0 {
		return f.Earlier[len(f.Earlier)-1]
	}
	return f.Digest
}

// remember adds a version that another one has replaced to those that the gateway may still run.
func (f *file) remember(was *file) {
	isWhole := was.Name != "" && was.Echo == artifact.Edit
	isTruncation := f.Name == "" && !f.Gone()
	switch {
	case isWhole, was.Gone() && isTruncation:
		f.Earlier = append(slices.Clip(was.Earlier), was.Digest)
		f.Earlier = f.Earlier[max(0, len(f.Earlier)-maxEarlier):]
	}
}

// echoed notes such a write. The deployer skips the next change of the file.
func (f *file) echoed(fate artifact.Fate, was *file) {
	f.remember(was)
	f.Echo = fate
	f.Reloaded = true
	f.Poll.skip()
}
