package transport

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// Files are the three files of an identity. The CA file may have several CAs,
// while one replaces another. The certificate file may have intermediate
// certificates.
type Files struct{ CA, Cert, Key string }

// FilesIn returns the paths of the files that gatesync writes in a directory.
func FilesIn(dir string) Files {
	return Files{CA: filepath.Join(dir, "ca.pem"), Cert: filepath.Join(dir, "node.pem"), Key: filepath.Join(dir, "node.key")}
}

// Identity is the certificate and the key of this node, with the CAs that it
// trusts. It may be read again while connections use it. Open connections keep
// what they were opened with.
type Identity struct {
	files  Files
	reload sync.Mutex // one Reload at a time
	now    atomic.Pointer[keyMaterial]
}

// keyMaterial is the content of the files. It never changes.
type keyMaterial struct {
	caPEM  []byte
	roots  []*x509.Certificate
	cert   tls.Certificate
	leaf   *x509.Certificate
	chain  []*x509.Certificate // leaf … root
	issuer string              // fingerprint of that root
	full   tls.Certificate     // with the root, because a joiner only knows its fingerprint
}

// LoadIdentity reads the files. It does not check dates, because a node whose
// certificate has expired must still start to report that.
func LoadIdentity(f Files) (*Identity, error) {
	i := &Identity{files: f}
	if err := i.Reload(); err != nil {
		return nil, err
	}
	return i, nil
}

// Reload reads the files again. After an error, the identity is unchanged.
func (i *Identity) Reload() error {
	i.reload.Lock()
	defer i.reload.Unlock()
	m, err := readMaterial(i.files, nil, nil)
	if err != nil {
		return err
	}
	i.now.Store(m)
	return nil
}

// readMaterial reads the files. A caPEM or certPEM that is not empty stands for the content of its file.
func readMaterial(f Files, caPEM, certPEM []byte) (_ *keyMaterial, err error) {
	if len(caPEM) == 0 {
		if caPEM, err = smallfile.Read(f.CA, smallfile.PEM); err != nil {
			return nil, fmt.Errorf("read the CA: %w", err)
		}
	}
	if len(certPEM) == 0 {
		if certPEM, err = smallfile.Read(f.Cert, smallfile.PEM); err != nil {
			return nil, fmt.Errorf("read this node's certificate: %w", err)
		}
	}
	keyPEM, err := smallfile.Read(f.Key, smallfile.PEM)
	if err != nil {
		return nil, fmt.Errorf("read this node's key: %w", err)
	}
	return fitting(f, caPEM, certPEM, keyPEM)
}

// fitting makes an identity from the content of the files, and returns an error
// if the files do not belong together.
func fitting(f Files, caPEM, certPEM, keyPEM []byte) (*keyMaterial, error) {
	roots, err := parseCerts(caPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.CA, err)
	}
	for _, root := range roots {
		// The signature of a root by itself proves only that nothing in the root
		// has changed.
		foreign := !bytes.Equal(root.RawIssuer, root.RawSubject) && len(root.AuthorityKeyId) > 0 && !bytes.Equal(root.AuthorityKeyId, root.SubjectKeyId)
		if !foreign && root.CheckSignatureFrom(root) != nil {
			return nil, fmt.Errorf("%s: the CA %q does not bear its own signature: the file is damaged", f.CA, root.Subject.CommonName)
		}
	}
	presented, err := parseCerts(certPEM)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.Cert, err)
	}
	cert, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("%s and %s do not belong together: %w", f.Cert, f.Key, err)
	}
	// An invalid certificate is reported here, before the peers refuse it.
	for _, usage := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		if _, err := chainTo(presented, roots, usage); err != nil {
			return nil, fmt.Errorf("%s is not signed by a CA in %s for both ends of a connection (serverAuth, clientAuth): %w", f.Cert, f.CA, err)
		}
	}
	m := &keyMaterial{caPEM: caPEM, roots: roots, cert: cert, leaf: presented[0], full: cert}
	m.full.Certificate = slices.Clone(cert.Certificate)
	for _, root := range roots {
		chain, err := chainTo(presented, []*x509.Certificate{root}, x509.ExtKeyUsageServerAuth)
		if err != nil {
			continue
		}
		// While one CA replaces another, the certificate has two chains. Joiners
		// get both. The CA that has signed the certificate is the nearer one.
		if m.chain == nil || len(chain) < len(m.chain) {
			m.chain = chain
		}
		m.full.Certificate = append(m.full.Certificate, root.Raw)
	}
	m.issuer = fingerprint(m.chain[len(m.chain)-1])
	return m, nil
}

// CAPEM returns the CA file's content.
func (i *Identity) CAPEM() []byte { return i.now.Load().caPEM }

// IssuerPEM returns the root CA of this node's certificate. NewToken takes it, so
// that the token matches what this node shows to a joiner.
func (i *Identity) IssuerPEM() []byte {
	chain := i.now.Load().chain
	return encodeCert(chain[len(chain)-1].Raw)
}

// Trusts reports whether the CA file has the certificate with a fingerprint. A
// joiner with an own PKI checks the fingerprint in its token with it.
func (i *Identity) Trusts(fp string) bool {
	return slices.Contains(i.Trusted(), fp)
}

// Trusted lists the fingerprints of the CAs in the CA file.
func (i *Identity) Trusted() []string {
	return lists.Map(i.now.Load().roots, fingerprint)
}

// Issuer returns the fingerprint of the root CA of this node's certificate, and
// the end of that CA's validity.
func (i *Identity) Issuer() (print string, ends time.Time) {
	m := i.now.Load()
	return m.issuer, m.chain[len(m.chain)-1].NotAfter
}

// Validity returns the first and the last moment at which this node's certificate
// is valid.
func (i *Identity) Validity() (notBefore, notAfter time.Time) {
	leaf := i.now.Load().leaf
	return leaf.NotBefore, leaf.NotAfter
}

// Subject returns the cluster and the id in this node's certificate, or with an own PKI only its
// name.
func (i *Identity) Subject() (clusterID string, id cluster.NodeID, name string) {
	leaf := i.now.Load().leaf
	clusterID, id, _ = subject(leaf)
	return clusterID, id, leaf.Subject.CommonName
}

// CSR returns a signing request for the present key. A renewal keeps the key, so
// that it replaces only the file of the certificate.
func (i *Identity) CSR() (csrDER []byte, err error) {
	key, ok := i.now.Load().cert.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, errors.New("this node's key cannot sign")
	}
	return requestFor(key)
}

// WriteIdentity writes the files of a new identity, flushed to disk. The key
// comes first and the certificate last, so that an interrupted call leaves no
// certificate.
func WriteIdentity(f Files, caPEM, certPEM, keyPEM []byte) error {
	if err := writeFile(f.Key, keyPEM, 0o600); err != nil {
		return err
	}
	if err := writeFile(f.CA, caPEM, 0o644); err != nil {
		return err
	}
	return writeFile(f.Cert, certPEM, 0o644)
}

// WriteRenewed replaces the CA file and the certificate, if given, and flushes
// them to disk. Reload reads them. It writes only what could be loaded.
func WriteRenewed(f Files, caPEM, certPEM []byte) error {
	if _, err := readMaterial(f, caPEM, certPEM); err != nil {
		return fmt.Errorf("the new certificate or CA is not taken: %w", err)
	}
	if len(caPEM) > 0 {
		// The CA file comes first, because a new certificate needs its CA, and
		// the old certificate keeps its own.
		if err := writeFile(f.CA, caPEM, 0o644); err != nil {
			return err
		}
	}
	if len(certPEM) == 0 {
		return nil
	}
	return writeFile(f.Cert, certPEM, 0o644)
}

// Bundle puts certificates into one CA file, each once, in their order.
func Bundle(pems ...[]byte) ([]byte, error) {
	var out []byte
	seen := map[string]bool{}
	for _, p := range pems {
		if len(p) == 0 {
			continue
		}
		certs, err := parseCerts(p)
		if err != nil {
			return nil, fmt.Errorf("a CA: %w", err)
		}
		for _, c := range certs {
			if print := fingerprint(c); !seen[print] {
				seen[print] = true
				out = append(out, encodeCert(c.Raw)...)
			}
		}
	}
	return out, nil
}

// writeFile replaces a file, and creates its directory.
func writeFile(path string, data []byte, mode os.FileMode) error {
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = vfs.ReplaceFile(path, data, mode)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
