package api

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// How long and for how many nodes the token in a token file is valid. It is replaced when half
// of either is left.
const (
	fileTokenLifetime = 30 * 24 * time.Hour
	fileTokenUses     = 100
)

// fileTokenMark returns the beginning of the ids of the tokens that a cluster writes into files.
// By it every member tells them from an operator's tokens, which it must not replace. The mark
// changes with each revocation of the secrets.
func fileTokenMark(clusterID string, revocations uint32) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "token file %s %d", clusterID, revocations))
	return fmt.Sprintf("k-%x", sum[:4])
}

// fileTokenFacts is what a member knows when it judges a token file.
type fileTokenFacts struct {
	clusterID   string
	open        []machine.Token
	revocations uint32
	outdatedCA  bool // the token names a CA that is being replaced, or was
	now         time.Time
}

// judge says whose the token in a file is, and reports whether it is due to be replaced.
func (f fileTokenFacts) judge(id string, written time.Time) (res *pb.RenewFileTokenResponse, due bool) {
	res = &pb.RenewFileTokenResponse{Managed: strings.HasPrefix(id, fileTokenMark(f.clusterID, f.revocations))}
	for earlier := range f.revocations {
		res.Revoked = res.Revoked || strings.HasPrefix(id, fileTokenMark(f.clusterID, earlier))
	}
	i := slices.IndexFunc(f.open, func(t machine.Token) bool { return t.ID == id })
	if i < 0 {
		return res, res.Managed
	}
	t, expires := f.open[i], time.Unix(0, f.open[i].Expires)
	if !res.Managed { // earlier versions set no mark, but wrote the file at once and with these limits
		return res, t.Uses == fileTokenUses && (expires.Sub(written)-fileTokenLifetime).Abs() < time.Minute
	}
	return res, f.outdatedCA || expires.Sub(f.now) < fileTokenLifetime/2 || len(t.UsedBy) > fileTokenUses/2
}

// RenewFileToken returns a new token for a token file that is missing, or whose token gatesync
// wrote and has ended or will end soon.
func (s *localService) RenewFileToken(ctx context.Context, req *pb.RenewFileTokenRequest) (*pb.RenewFileTokenResponse, error) {
	if res, due := s.judgeFileToken(req, s.fileTokenFacts()); !due {
		return res, nil // the usual answer costs no call to the leader
	}
	if err := s.read(ctx); err != nil { // another member may have just written the file
		return nil, err
	}
	facts := s.fileTokenFacts()
	res, due := s.judgeFileToken(req, facts)
	if !due {
		return res, nil
	}
	made, err := s.makeToken(ctx, fileTokenMark(facts.clusterID, facts.revocations), fileTokenLifetime, fileTokenUses)
	return &pb.RenewFileTokenResponse{Token: made.GetToken(), Managed: true}, err
}

func (s *localService) fileTokenFacts() fileTokenFacts {
	// The tokens are read first, so that a revocation in between cannot look like a plain removal.
	f := fileTokenFacts{open: s.cfg.Log.Tokens(), now: time.Now()}
	f.revocations = s.cfg.Log.Secrets().GetRevocations()
	f.clusterID, _, _ = s.cfg.Log.Cluster()
	return f
}

func (s *localService) judgeFileToken(req *pb.RenewFileTokenRequest, f fileTokenFacts) (res *pb.RenewFileTokenResponse, due bool) {
	if req.GetToken() == "" {
		return nil, true
	}
	tok, err := transport.ParseToken(req.GetToken())
	if err != nil {
		return &pb.RenewFileTokenResponse{}, false // gatesync did not write this
	}
	if cas := s.cfg.Log.Authorities(); len(cas.Key) == 0 { // an own PKI, which the log does not follow
		f.outdatedCA = !s.cfg.Identity.Trusts(tok.Fingerprint)
	} else { // only a member that has the new CA's certificate can make a better token
		own, err := transport.Fingerprint(s.cfg.Identity.IssuerPEM())
		f.outdatedCA = err == nil && own == cas.Signing.Fingerprint && own != tok.Fingerprint
	}
	return f.judge(tok.ID, time.Unix(0, req.GetWrittenNs()))
}
