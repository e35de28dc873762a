package gateway

import (
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"path"
	"slices"
)

// Half describes a file with either a private key or certificates. The zero value stands for any other file.
type Half struct {
	IsKey  bool
	Public string // the public key; of a chain, the first one
}

// ParseHalf reads a PEM file.
func ParseHalf(text []byte) Half {
	var key, certified any
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		var err error
		switch block.Type {
		case "PRIVATE KEY":
			key, err = x509.ParsePKCS8PrivateKey(block.Bytes)
		case "RSA PRIVATE KEY":
			key, err = x509.ParsePKCS1PrivateKey(block.Bytes)
		case "EC PRIVATE KEY":
			key, err = x509.ParseECPrivateKey(block.Bytes)
		case "CERTIFICATE":
			var c *x509.Certificate
			if c, err = x509.ParseCertificate(block.Bytes); err == nil && certified == nil {
				certified = c.PublicKey
			}
		}
		if err != nil || key != nil && certified != nil {
			return Half{}
		}
	}
	signer, isKey := key.(crypto.Signer)
	if isKey {
		certified = signer.Public()
	}
	public, err := x509.MarshalPKIXPublicKey(certified)
	if err != nil {
		return Half{}
	}
	return Half{isKey, string(public)}
}

// SplitPair returns a changed file that matches none of its former partners, and an unchanged one of these, or two empty strings.
func SplitPair(before, now map[string]Half) (changed, partner string) {
	if maps.Equal(before, now) {
		return "", ""
	}
	paths := slices.Sorted(maps.Keys(before))
	for _, p := range paths {
		if now[p] == before[p] || now[p] == (Half{}) {
			continue
		}
		unchanged, followed := "", false
		for _, other := range paths {
			if before[other] != (Half{!before[p].IsKey, before[p].Public}) {
				continue
			}
			if followed = followed || now[other].Public == now[p].Public; now[other] == before[other] {
				if unchanged = other; other == path.Join(path.Dir(p), "fullchain.pem") { // certbot writes it last, and gateways read it
					return p, other
				}
			}
		}
		// A file that catches up with its directory does not wait for an old copy in an archive.
		caughtUp := path.Dir(unchanged) != path.Dir(p) && slices.ContainsFunc(slices.Collect(maps.Keys(now)), func(other string) bool {
			return now[other] == Half{!now[p].IsKey, now[p].Public} && path.Dir(other) == path.Dir(p)
		})
		if unchanged != "" && !followed && !caughtUp {
			return p, unchanged
		}
	}
	return "", ""
}
