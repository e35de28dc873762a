package transport

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/grpc"

	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func TestParseSecret(t *testing.T) {
	text := NewSecretText()
	for _, saved := range []string{text, text + "\n", "\ufeff" + text + "\r\n"} {
		s, err := ParseSecret(saved)
		if err != nil || *s.text != text {
			t.Fatalf("%q: %v", saved, err)
		}
		if printed := fmt.Sprintf("%v %+v %#v", s, s, s); strings.Contains(printed, text) {
			t.Errorf("printed as %s", printed)
		}
	}
	for bad, want := range map[string]string{
		" \n":                                  "gatesync secret new",
		text[:minSecret-1] + "\r\n":            "has 19 characters",
		text + "\x00":                          "not plain text",
		strings.Repeat(text, 30):               "more than",
		newTestToken(t, newTestCA(t)).String(): "a join token",
	} {
		if _, err := ParseSecret(bad); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), text[:10]) {
			t.Errorf("%q: %v, want %q", bad, err, want)
		}
	}
}

// bindingService answers with the binding of the session, as the server sees it.
type bindingService struct {
	pb.UnimplementedJoinSecretServer
}

func (bindingService) RedeemSecret(ctx context.Context, _ *pb.RedeemSecretRequest) (*pb.RedeemSecretResponse, error) {
	binding, err := SessionBinding(ctx)
	return &pb.RedeemSecretResponse{Proof: binding}, err
}

// Each proof holds only in its own session, and the member's only for its own token.
func TestProofsOfTheSecretAreBoundToTheSession(t *testing.T) {
	ca, ctx := newTestCA(t), testContext(t)
	s, err := Listen(Config{Listen: "127.0.0.1:0", Identity: ca.identity(t, "n-1"), ClusterID: ca.id, Self: "n-1", Resolve: newBook().resolve})
	if err != nil {
		t.Fatal(err)
	}
	pb.RegisterJoinSecretServer(s.JoinGRPC(), bindingService{})
	ran := make(chan error, 1)
	go func() { ran <- s.Run(context.Background()) }()
	defer func() {
		_ = s.Close()
		if err := <-ran; err != nil {
			t.Logf("the server has ended: %v", err)
		}
	}()
	secret, err1 := ParseSecret(NewSecretText())
	v, err2 := secret.Verifier(ca.id)
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	token := newTestToken(t, ca).String()
	var earlier []byte // the binding of the session before
	redeem := func(vouch func(binding []byte) []byte) (Token, error) {
		return secret.Redeem(ctx, s.Addr().String(), func(conn *grpc.ClientConn, proof []byte) (string, []byte, error) {
			res, err := pb.NewJoinSecretClient(conn).RedeemSecret(ctx, &pb.RedeemSecretRequest{})
			binding := res.GetProof()
			if !v.Accepts(binding, proof) || v.Accepts(earlier, proof) {
				t.Error("the joiner's proof does not fit exactly its own session")
			}
			defer func() { earlier = binding }()
			return token, vouch(binding), err
		})
	}
	if tok, err := redeem(func(b []byte) []byte { return v.Vouch(b, token) }); err != nil || tok.String() != token {
		t.Fatalf("the right member: %v", err)
	}
	for name, vouch := range map[string]func([]byte) []byte{
		"another secret":  func(b []byte) []byte { return SecretVerifier{MemberKey: v.JoinKey}.Vouch(b, token) },
		"another session": func([]byte) []byte { return v.Vouch(earlier, token) },
		"another token":   func(b []byte) []byte { return v.Vouch(b, "other") },
	} {
		if _, err := redeem(vouch); err == nil || !strings.Contains(err.Error(), "cannot prove") {
			t.Errorf("a proof for %s: %v", name, err)
		}
	}
}

func TestSecretGivesTheKeyOfTheReleases(t *testing.T) {
	const want = "d5b8378bad0fb7b510ee30fae667b476c0862e38a70c2f2f3403ee835f0db718" // from Python's hashlib, with 600,000 rounds
	s, err := ParseSecret("a secret of twenty characters")
	if err != nil {
		t.Fatal(err)
	}
	if v, err := s.Verifier("c-1"); err != nil || fmt.Sprintf("%x", v.MemberKey) != want {
		t.Errorf("the member's key is %x: %v", v.MemberKey, err)
	}
}
