package planner

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"maps"
	"path"
)

// Half describes a file with either a private key or certificates. The zero value stands for any other file.
type Half struct {
	IsKey  bool
	Public string // the public key; of a chain, the first one
}

// ParseHalf reads a PEM file.
func ParseHalf(text []byte) Half {
	var key, certified any
	for block, rest := pem.Decode(bytes.TrimPrefix(text, []byte("\ufeff"))); block != nil; block, rest = pem.Decode(rest) {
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

// other returns the half that matches h.
func (h Half) other() Half { return Half{!h.IsKey, h.Public} }

// SplitPair returns a changed file that matches none of its former partners, and an unchanged one of these, or two empty strings.
// It takes linear time, and chooses the first such file by name.
func SplitPair(before, now map[string]Half) (changed, partner string) {
	if maps.Equal(before, now) {
		return "", ""
	}
	r := renewal{before, now, map[Half]string{}, map[replacement]bool{}, map[location]bool{}}
	for p, h := range now {
		r.replaced[replacement{old: before[p], newKey: h.Public}] = true
		r.present[location{half: h, dir: path.Dir(p)}] = true
		if before[p] == h {
			r.unchanged[h] = max(r.unchanged[h], p)
		}
	}
	for p := range before {
		if left := r.leftBehind(p); left != "" && (changed == "" || p < changed) {
			changed, partner = p, left
		}
	}
	return changed, partner
}

// renewal indexes two states of a tree's keys and certificates.
type renewal struct {
	before, now map[string]Half
	unchanged   map[Half]string // the last file that still has a half
	replaced    map[replacement]bool
	present     map[location]bool
}

// replacement is the half that a file had, and the public key that it has now.
type replacement struct {
	old    Half
	newKey string
}

// location is the half that a file has now, and the file's directory.
type location struct {
	half Half
	dir  string
}

// leftBehind returns the former partner for which a changed file waits, or "".
func (r renewal) leftBehind(p string) string {
	is, former, dir := r.now[p], r.before[p].other(), path.Dir(p)
	if is == r.before[p] || is == (Half{}) {
		return ""
	}
	if chain := path.Join(dir, "fullchain.pem"); r.before[chain] == former && r.now[chain] == former {
		return chain // certbot writes it last, and gateways read it
	}
	// A file that catches up with its directory does not wait for an old copy in an archive.
	caughtUp := path.Dir(r.unchanged[former]) != dir && r.present[location{half: is.other(), dir: dir}]
	if caughtUp || r.replaced[replacement{old: former, newKey: is.Public}] {
		return ""
	}
	return r.unchanged[former]
}
