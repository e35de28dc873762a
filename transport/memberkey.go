package transport

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"

	"github.com/gatesync/gatesync/cluster"
)

// Each data directory has the key of the CA, so a retired disk can sign a certificate for any id.
// It lacks the private keys of the other members. So a member is known by its key as well.

// errOtherKey is the cause of a WrongClusterError for a valid certificate with a wrong key.
var errOtherKey = errors.New("its key is not that of the member whom its certificate names")

func keyDigest(publicKeyInfo []byte) string {
	sum := sha256.Sum256(publicKeyInfo)
	return hex.EncodeToString(sum[:])
}

// Key returns the digest of this node's public key.
func (i *Identity) Key() string { return keyDigest(i.now.Load().leaf.RawSubjectPublicKeyInfo) }

// KeyOfRequest returns the digest of the public key that has signed a request.
func KeyOfRequest(csrDER []byte) (string, error) {
	csr, err := x509.ParseCertificateRequest(csrDER)
	if err == nil {
		err = csr.CheckSignature()
	}
	if err != nil {
		return "", fmt.Errorf("read the signing request: %w", err)
	}
	return keyDigest(csr.RawSubjectPublicKeyInfo), nil
}

// checkKey refuses a certificate for a node whose key is known to be another one.
func (v verifier) checkKey(addr string, id cluster.NodeID, leaf *x509.Certificate) error {
	if v.keyOf == nil {
		return nil
	}
	if want := v.keyOf(id); want != "" && want != keyDigest(leaf.RawSubjectPublicKeyInfo) {
		return &WrongClusterError{Addr: addr, Ours: v.clusterID, Theirs: v.clusterID, Err: errOtherKey}
	}
	return nil
}
