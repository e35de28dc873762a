package wso2

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/author"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
	"github.com/gatesync/gatesync/internal/kinds/wso2/provides"
	"github.com/gatesync/gatesync/manifest"
)

// This file answers the questions of package author and of the syncer about what the gateway does to its own files.

// sighting is when this node first saw some content of a file in a shared directory.
type sighting struct {
	content manifest.Digest
	at      time.Time
}

// Judge implements artifact.Witness. It reads the log first, because the gateway writes a file just after its line.
func (f *follower) Judge(d artifact.Difference) artifact.Verdict {
	if fate := f.fateWithTenant(d); fate != artifact.Edit {
		return artifact.Verdict{Fate: fate}
	}

	kind := f.layout.KindOf(d.Path)
	if !deployer.IsSynapse(kind) {
		return artifact.Verdict{}
	}
	mates := f.tree.Mates()
	f.mu.Lock()
	defer f.mu.Unlock()

	digest := digestText(d.Content)
	f.readLog()
	if f.hasNoLog() || f.log.err != nil && !f.ledger.MayBeOfSave(d.Path) {
		return artifact.Verdict{}
	}
	now := time.Now()
	if f.needsStep(d, digest) {
		if err := f.stepAhead(d.Path); err != nil {
			return artifact.Verdict{}
		}
	}

	verdict := f.ledger.Judge(d.Path, digest)
	if verdict.Fate == artifact.Edit && f.mateMaySave(d, mates, now) {
		verdict.Fate = artifact.OpenSave
	}
	if d.IsNew && verdict.Fate == artifact.Edit {
		content := f.stored(digest)
		verdict.HasRival = f.ledger.HasRival(d.Path, nameIn(kind, provides.Root(bytes.NewReader(content))))
	}
	return verdict
}

// digestText returns a digest as the ledger has it.
func digestText(d manifest.Digest) string {
	if d == (manifest.Digest{}) {
		return ""
	}
	return d.String()
}

// needsStep reports whether the verdict may depend on news that the ledger lacks. A step costs time for each file of the tree.
func (f *follower) needsStep(d artifact.Difference, digest string) bool {
	isNews := f.ledger.VersionOf(d.Path).Digest != digest
	if !f.scanned || f.log.parser.Has(deployer.Added, deployer.Removed, deployer.Unbuilt) || isNews && f.ledger.MayBeOfSave(d.Path) {
		return true
	}
	if digest == "" || !isNews {
		return false
	}
	return slices.ContainsFunc(f.ledger.EchoSources(d.Path), func(earlier string) bool {
		return isPrintOf(f.stored(digest), f.stored(earlier))
	})
}

// stepAhead runs a step between two looks. What it finds belongs to the next look, which may have begun already.
func (f *follower) stepAhead(p manifest.Path) error {
	return f.step(f.facts.Now.Add(1), []manifest.Path{p})
}

// mateMaySave reports whether a difference may belong to a save of another gateway on the same directory.
// Only that gateway's node can tell whether the save is whole, or has failed.
func (f *follower) mateMaySave(d artifact.Difference, mates []*artifact.Summary, now time.Time) bool {
	someTell := false
	for _, said := range mates {
		if said != nil && slices.Contains(said.Claimed, d.Path) {
			return true
		}
		someTell = someTell || said != nil && said.Silent == ""
	}
	if !someTell || f.settings.product.Log != carbon.SynapseLog {
		return false
	}
	if digest := digestText(d.Content); digest != "" && !bytes.HasPrefix(f.stored(digest), []byte(author.PrintedStart)) {
		return false
	}

	seen, known := f.sightings[d.Path]
	if known && seen.content == d.Content {
		return now.Sub(seen.at) < author.ClaimTime
	}
	if len(f.sightings) >= maxRecent { // no save has so many parts
		return false
	}
	f.sightings[d.Path] = sighting{d.Content, now}
	return true
}

// forgetSightings drops those whose files have had the time to be committed.
func (f *follower) forgetSightings(now time.Time) {
	maps.DeleteFunc(f.sightings, func(_ manifest.Path, s sighting) bool { return now.Sub(s.at).Abs() > time.Minute })
}

// WritesFromMemory implements artifact.Witness.
func (f *follower) WritesFromMemory(p manifest.Path) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ledger.WritesFromMemory(p)
}

// Keeps implements artifact.Witness. The old name of a moved file goes, because the gateway would refuse the new one beside it.
func (f *follower) Keeps(r artifact.Removal) bool {
	p := r.Path
	if !r.IsFile || r.IsMoved || !deployer.IsSynapse(f.layout.KindOf(p)) {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()

	f.readLog()
	if f.isDeaf() || f.hasNoLog() {
		return false
	}
	if !f.log.parser.Empty() && f.stepAhead(p) != nil {
		return false
	}
	return f.ledger.Keeps(p, time.Now())
}

// WroteBack implements artifact.Witness. Versions that differ only in format or comments have the same print,
// so the log counts first.
func (f *follower) WroteBack(p manifest.Path, content, version manifest.Digest) bool {
	f.mu.Lock()
	isRefused := f.ledger.HasRefused(p, version.String())
	f.mu.Unlock()

	return !isRefused && isPrintOf(f.stored(content.String()), f.stored(version.String()))
}

// stored returns some content from the node's store. It is empty if that lacks it, or if it is too large for an artifact.
func (f *follower) stored(digest string) []byte {
	d, err := manifest.ParseDigest(digest)
	if err != nil || f.tree.Content == nil {
		return nil
	}
	return author.Read(f.tree.Content(d))
}
