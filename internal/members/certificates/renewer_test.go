package certificates

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/datadir"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

// caFake is a log whose CA the test can replace.
type caFake struct {
	a  machine.Authorities
	ch chan struct{}
}

func (f *caFake) Cluster() (string, []byte, []byte)     { return "c-1", f.a.Signing.Cert, f.a.Key }
func (f *caFake) Authorities() machine.Authorities      { return f.a }
func (f *caFake) Watch() (ch <-chan struct{}, _ func()) { return f.ch, func() {} }
func (f *caFake) Members() []cluster.Member             { return []cluster.Member{{ID: "n-1", Name: "gw1"}} }

func newAuthority(t *testing.T) (machine.Authority, []byte) {
	t.Helper()
	cert, key, err := transport.NewCA("c-1")
	if err != nil {
		t.Fatal(err)
	}
	print, err := transport.Fingerprint(cert)
	if err != nil {
		t.Fatal(err)
	}
	return machine.Authority{Cert: cert, Fingerprint: print}, key
}

// newRenewer returns the renewer of a node whose log holds the CA and its key.
func newRenewer(t *testing.T, life time.Duration) (*Renewer, *caFake, *time.Time) {
	t.Helper()
	log := &caFake{}
	log.a.Signing, log.a.Key = newAuthority(t)
	now := time.Now()
	files := datadir.Dir(t.TempDir()).TLS()
	key, err := transport.NewKey()
	if err != nil {
		t.Fatal(err)
	}
	sign := func(csr []byte) (*pb.RenewResponse, error) {
		return Signer{Log: log, Life: life, Now: func() time.Time { return now }}.Renew("n-1", csr)
	}
	csr, err := transport.NewCSR(key)
	if err != nil {
		t.Fatal(err)
	}
	first, err := sign(csr)
	if err != nil {
		t.Fatal(err)
	}
	if err := transport.WriteIdentity(files, first.GetCaPem(), first.GetCertPem(), key); err != nil {
		t.Fatal(err)
	}
	id, err := transport.LoadIdentity(files)
	if err != nil {
		t.Fatal(err)
	}
	return &Renewer{
		Identity: id, Files: files, Log: log, Life: life, Logger: slog.New(slog.DiscardHandler),
		LogRead: func() bool { return true }, Prune: func() []cluster.NodeID { return nil }, Others: func() []cluster.NodeID { return nil },
		Now:  func() time.Time { return now },
		Sign: sign,
	}, log, &now
}

func TestRenewsAtTwoThirdsOfTheLife(t *testing.T) {
	r, _, now := newRenewer(t, 90*24*time.Hour)
	_, first := r.Identity.Validity()
	for days := 0; days < 200; days++ {
		*now = now.Add(24 * time.Hour)
		if err := r.look(t.Context()); err != nil {
			t.Fatal(err)
		}
		begin, end := r.Identity.Validity()
		if left := end.Sub(*now); left < 29*24*time.Hour || begin.After(*now) {
			t.Fatalf("day %d: valid from %s to %s", days, begin, end)
		}
		if days == 50 && !end.Equal(first) {
			t.Fatal("renewed long before it was due")
		}
		if pause := r.pause(nil); pause > checkInterval || pause < time.Second {
			t.Fatalf("the next look comes in %s", pause)
		}
	}
	if !r.warned.IsZero() {
		t.Error("warned of a certificate that renews itself well")
	}
}

func TestRenewerWarnsOnceADayWhenItCannotRenew(t *testing.T) {
	var out bytes.Buffer
	r, _, now := newRenewer(t, 90*24*time.Hour)
	r.Logger = slog.New(slog.NewTextHandler(&out, nil))
	r.Sign = func([]byte) (*pb.RenewResponse, error) { return nil, errors.New("no CA key") }
	*now = now.Add(80 * 24 * time.Hour)
	for range 48 {
		*now = now.Add(time.Hour)
		if err := r.look(t.Context()); err == nil {
			t.Fatal("renewed without anybody to sign")
		}
	}
	if got := strings.Count(out.String(), "expires soon"); got != 2 {
		t.Errorf("warned %d times in two days:\n%s", got, out.String())
	}
}

// While renewals fail, the renewer retries with growing pauses, even if the log changes many times
// a second. It retries at once when an operator asks for it.
func TestFailingRenewalsPauseUnderWriting(t *testing.T) {
	r, log, now := newRenewer(t, 90*24*time.Hour)
	began := *now
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		log.ch = make(chan struct{})
		asked := make(chan struct{})
		r.Reload = asked
		start := time.Now()
		r.Now = func() time.Time { return began.Add(70*24*time.Hour + time.Since(start)) } // it is due
		var tries atomic.Int64
		var works atomic.Bool
		*now = began.Add(70 * 24 * time.Hour) // the signer's clock, later
		good := r.Sign
		r.Sign = func(csr []byte) (*pb.RenewResponse, error) {
			if works.Load() {
				return good(csr)
			}
			tries.Add(1)
			return nil, errors.New("no CA key")
		}
		ended := make(chan error)
		go func() { ended <- r.Run(ctx) }()
		write := func(d time.Duration) {
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
				log.ch <- struct{}{}
			}
		}
		write(time.Hour)
		if n := tries.Load(); n < 12 || n > 20 { // the pause doubles from 5 s up to 5 minutes
			t.Errorf("tried %d times in an hour", n)
		}
		before := tries.Load()
		asked <- struct{}{}
		synctest.Wait()
		if tries.Load() != before+1 {
			t.Error("a person's word waits for the pause")
		}
		works.Store(true)
		write(maxRenewDelay + time.Second)
		if r.due() {
			t.Error("not renewed once somebody signs")
		}
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// If the clock is years off, as after a boot with a dead battery, the renewer writes no
// certificate, because no peer would accept it. The node keeps a valid one.
func TestAClockThatIsFarOffSpoilsNoCertificate(t *testing.T) {
	r, _, now := newRenewer(t, 90*24*time.Hour)
	right := *now
	for _, wrong := range []time.Time{time.Unix(0, 0), right.AddDate(20, 0, 0)} {
		*now = wrong
		if err := r.look(t.Context()); err == nil {
			t.Errorf("in %s the certificate is renewed", wrong)
		}
		if _, err := transport.LoadIdentity(r.Files); err != nil {
			t.Errorf("after a look in %s the node cannot start: %v", wrong, err)
		}
		*now = right.Add(80 * 24 * time.Hour)
		if err := r.look(t.Context()); err != nil || r.due() {
			t.Errorf("once the clock is right: %v", err)
		}
		*now = right
		r.Life, r.failures = 0, 0
	}
	// A CA file that does not fit the certificate is not written either.
	stranger, _ := newAuthority(t)
	if err := transport.WriteRenewed(r.Files, stranger.Cert, nil); err == nil {
		t.Error("a CA file that the certificate does not fit is written")
	}
	if _, err := transport.LoadIdentity(r.Files); err != nil {
		t.Error(err)
	}
}

// At every step of a CA replacement, the certificate and the CA file on disk fit each other. This
// also holds if the node has missed steps.
func TestRenewerFollowsTheCA(t *testing.T) {
	r, log, _ := newRenewer(t, 24*time.Hour)
	old, fresh := log.a, machine.Authorities{}
	fresh.Signing, fresh.Key = newAuthority(t)
	is := func(issuer string, trusts ...string) {
		t.Helper()
		if err := r.follow(t.Context()); err != nil {
			t.Fatal(err)
		}
		again, err := transport.LoadIdentity(r.Files)
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range []*transport.Identity{r.Identity, again} {
			if print, _ := id.Issuer(); print != issuer || !slices.Equal(id.Trusted(), trusts) {
				t.Fatalf("certificate of %.8s, trusts %.8s; want %.8s, %.8s", print, id.Trusted(), issuer, trusts)
			}
		}
	}
	is(old.Signing.Fingerprint, old.Signing.Fingerprint)
	log.a.Also, log.a.Incoming = &fresh.Signing, true
	is(old.Signing.Fingerprint, old.Signing.Fingerprint, fresh.Signing.Fingerprint)
	log.a = machine.Authorities{Signing: fresh.Signing, Key: fresh.Key, Also: &old.Signing}
	r.LogRead = func() bool { return false } // the log may still show an old state
	is(old.Signing.Fingerprint, old.Signing.Fingerprint, fresh.Signing.Fingerprint)
	r.LogRead = func() bool { return true }
	is(fresh.Signing.Fingerprint, fresh.Signing.Fingerprint, old.Signing.Fingerprint)
	log.a.Also = nil
	is(fresh.Signing.Fingerprint, fresh.Signing.Fingerprint)
	// The node has missed all steps between two CAs.
	log.a = machine.Authorities{}
	log.a.Signing, log.a.Key = newAuthority(t)
	is(log.a.Signing.Fingerprint, log.a.Signing.Fingerprint)
	// A certificate that begins in the future is renewed. The clock was wrong when it was made.
	r.Now = func() time.Time { return time.Now().Add(-365 * 24 * time.Hour) }
	if !r.due() {
		t.Error("a certificate of the future stays")
	}
	r.Now = time.Now
	// A shorter life in the settings counts at once.
	r.Life = time.Hour
	if !r.tooLong() {
		t.Error("a certificate of a day may live on")
	}
}
