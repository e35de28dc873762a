package machine

import (
	"encoding/binary"
	"fmt"
	"hash/fnv"
	"io"
	"strconv"

	"github.com/gatesync/gatesync/manifest"
)

// Members of different versions compare these digests. A version that changes what they cover
// must send the new digest in a new field of the hello.

// FilesDigest is the sum of one hash for each path of each tree. A commit updates it in time
// proportional to its changes, however many files the trees have.
type FilesDigest [2]uint64

// replace takes the node was out of the sum and puts the node is in. Either may be nil.
func (d *FilesDigest) replace(tree string, p manifest.Path, was, is *manifest.Node) {
	out, in := hashNode(tree, p, was), hashNode(tree, p, is)
	d[0] += in[0] - out[0]
	d[1] += in[1] - out[1]
}

func hashNode(tree string, p manifest.Path, n *manifest.Node) FilesDigest {
	if n == nil {
		return FilesDigest{}
	}
	b := make([]byte, 0, 256)
	b = append(b, byte(n.Entry.Kind))
	b = binary.AppendUvarint(b, uint64(n.Entry.Mode))
	b = binary.AppendUvarint(b, uint64(n.Revision))
	b = append(b, n.Entry.Digest[:]...)
	b = binary.AppendUvarint(b, uint64(len(tree)))
	b = append(append(b, tree...), p...)
	sum := manifest.DigestOf(b)
	return FilesDigest{binary.BigEndian.Uint64(sum[:8]), binary.BigEndian.Uint64(sum[8:16])}
}

// FilesDigest returns the newest revision and the digest of all trees at that revision.
func (m *Machine) FilesDigest() (manifest.Revision, FilesDigest) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.revision, m.files
}

// FilesDigestAt returns the digest of all trees at a revision. It returns false if the revision
// is not committed, or the history does not reach back to it.
func (m *Machine) FilesDigestAt(rev manifest.Revision) (FilesDigest, bool) {
	m.mu.Lock()
	d, newest := m.files, m.revision
	later, ok := m.since(rev)
	m.mu.Unlock()
	if !ok || rev > newest {
		return FilesDigest{}, false
	}
	for _, c := range later {
		for _, ch := range c.changes {
			d.replace(c.about.Tree, ch.path, ch.new, ch.old)
		}
	}
	return d, true
}

// ClusterDigest returns a digest of the members, the voters, the trees, the targets, the open
// tokens and the CA, and from DecisionsFormat on of the other decisions. It takes time proportional to their number.
func (m *Machine) ClusterDigest() (sum uint64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	h := fnv.New64a()
	add := func(kind, name string) {
		h.Reset()
		_, _ = io.WriteString(h, kind) // a hash never fails
		_, _ = io.WriteString(h, name)
		sum += h.Sum64()
	}
	for id := range m.members {
		add("member ", id)
	}
	for _, id := range m.voters {
		add("voter ", id)
	}
	for _, t := range m.trees {
		add("tree ", t.info.GetId())
	}
	for name := range m.targets.byName {
		add("target ", name)
	}
	for id := range m.tokens {
		add("token ", id)
	}
	add("CA ", string(m.identity.GetCaCertPem()))
	if m.has(DecisionsFormat) {
		m.describeDecisions(add)
	}
	return sum
}

// describeDecisions names what a restore can lose without changing a member, a token or a file.
func (s *state) describeDecisions(add func(kind, name string)) {
	add("removed ", strconv.Itoa(len(s.removed)))
	add("revocations ", fmt.Sprint(s.secrets.GetRevocations()))
	for _, secret := range s.secrets.GetSecrets() {
		add("secret ", fmt.Sprint(secret.GetSetNs(), secret.GetEndsNs()))
	}
	if n := len(s.ruleChanges); n > 0 {
		add("rules ", s.ruleChanges[n-1].GetPut().GetId())
	}
	for name := range s.targets.byName {
		add("target of ", fmt.Sprint(name, s.decided[TargetSubject(name)]))
	}
}
