package fallback

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/fallback/share"
	"github.com/gatesync/gatesync/internal/testbed/poll"
	"github.com/gatesync/gatesync/manifest"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

// shareNet is a testNet whose nodes have a share, each through a path of its own.
type shareNet struct {
	*testNet
	mu   sync.Mutex
	told map[cluster.NodeID]*share.Share
}

func newShareNet(t *testing.T) *shareNet {
	return &shareNet{testNet: newNet(t), told: map[cluster.NodeID]*share.Share{}}
}

func (n *shareNet) nonces() map[cluster.NodeID]string {
	n.mu.Lock()
	defer n.mu.Unlock()
	out := map[cluster.NodeID]string{}
	for id, s := range n.told {
		out[id] = s.Nonce()
	}
	return out
}

// shareNode is a node with a share. Tests inject faults before each call into it.
type shareNode struct {
	*testNode
	share *share.Share
	fault atomic.Pointer[func(op string) error]
}

func (s *shareNode) inject(fn func(op string) error) { s.fault.Store(&fn) }
func (s *shareNode) heal()                           { s.fault.Store(nil) }

func quickShare() *share.Limits {
	l := share.DefaultLimits()
	l.CheckEvery, l.RetryEvery, l.CallWithin, l.FlushWithin = 20*time.Millisecond, 5*time.Millisecond, 150*time.Millisecond, 150*time.Millisecond
	l.SlowAfter, l.ReadRetry, l.FreeReserve = 100*time.Millisecond, 20*time.Millisecond, 0
	return &l
}

func (n *shareNet) sharer(t *testing.T, id cluster.NodeID, dir string, change ...func(*share.Limits)) *shareNode {
	t.Helper()
	x, limits := &shareNode{}, quickShare()
	for _, c := range change {
		c(limits)
	}
	x.share = share.New(share.Config{Path: dir, Cluster: "c-1", Self: id, MemberNonces: n.nonces, Limits: limits, Before: func(op, _ string) error {
		if f := x.fault.Load(); f != nil {
			return (*f)(op)
		}
		return nil
	}})
	x.testNode = n.node(id, withLimits(shortLimits()), func(p *Push) { p.UseShare(x.share) })
	n.mu.Lock()
	n.told[id] = x.share
	n.mu.Unlock()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- x.share.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if err := x.share.Close(); err != nil {
			t.Error(err)
		}
	})
	return x
}

func (s *shareNode) awaitPeers(t *testing.T, n int) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%d members see the share", n), func() bool { return len(s.share.Status().Peers) == n })
}

// shareDir returns an empty directory that an operator has named as a share.
func shareDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, share.Marker), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

func parcels(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(filepath.Join(dir, "c-1", "blobs"))
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func sizeOf(refs []manifest.BlobRef) (size int64) {
	for _, r := range refs {
		size += r.Size
	}
	return size
}

func threeShareNodes(t *testing.T, change ...func(*share.Limits)) (dir string, a, b, c *shareNode) {
	dir = shareDir(t)
	net := newShareNet(t)
	a, b, c = net.sharer(t, "n-a", dir, change...), net.sharer(t, "n-b", dir, change...), net.sharer(t, "n-c", dir, change...)
	a.awaitPeers(t, 2)
	return dir, a, b, c
}

// spreadAll sends blobs to b and c and waits for all receipts.
func (s *shareNode) spreadAll(t *testing.T, all [][]byte) []manifest.BlobRef {
	t.Helper()
	refs := s.store.addAll(all)
	receipts, err := s.Push.Spread(testContext(t), refs, nil, nodes("n-b", "n-c"), nil)
	if err != nil || len(receipts) != 3 {
		t.Fatalf("receipts %v: %v", receipts, err)
	}
	return refs
}

// The author writes content once and the others read it. Nothing is pushed, and the
// parcels are removed when every node has read them.
func TestShareCarriesOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, a, b, c := threeShareNodes(t)
		refs := a.spreadAll(t, append(content(300, 5000, 1), content(2, 3<<20, 2)...))
		if !b.store.holds(refs) || !c.store.holds(refs) {
			t.Fatal("a receipt was given for what is not durable")
		}
		size := sizeOf(refs)
		st := a.share.Status()
		if sent := a.Stats().Sent.Bytes; sent != 0 || st.Written.Bytes != size {
			t.Errorf("pushed %d, laid %d of %d bytes", sent, st.Written.Bytes, size)
		}
		for _, x := range []*shareNode{b, c} {
			if got := x.share.Status().Read; got.Bytes != size || got.Blobs != int64(len(refs)) {
				t.Errorf("taken %+v", got)
			}
		}
		poll.Until(t, "the parcels are removed", func() bool { return len(parcels(t, dir)) == 0 && a.share.Status().ParcelBytes == 0 })
	})
}

// Small batches are pushed, because they are one message.
func TestShareLeavesSmallBatchesToThePush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, _, _ := threeShareNodes(t)
		a.spreadAll(t, content(3, 2000, 1))
		if st := a.share.Status(); st.Written.Bytes != 0 {
			t.Errorf("laid %+v", st.Written)
		}
	})
}

// Whatever fails on the share, at either end, the content arrives by the push. When the
// share works again, it is used again.
//
//test:medium
func TestShareFailsAndThePushCarries(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.ESTALE, syscall.EIO, syscall.ENOENT, syscall.EROFS, syscall.ENOSPC, syscall.EDQUOT, syscall.EACCES} {
		t.Run(errno.Error(), inVirtualTime(func(t *testing.T) {
			_, a, b, c := threeShareNodes(t)
			seed := uint64(1)
			try := func(who ...*shareNode) {
				t.Helper()
				for _, x := range who {
					x.inject(func(string) error { return errno })
				}
				for range 3 {
					seed++
					refs := a.spreadAll(t, content(100, 3000, seed))
					if !b.store.holds(refs) || !c.store.holds(refs) {
						t.Fatal("it did not arrive")
					}
				}
				for _, x := range who {
					x.heal()
				}
				a.awaitPeers(t, 2)
				poll.Until(t, "the share is used again", func() bool {
					seed++
					before := a.share.Status().Written.Bytes
					sent := a.Stats().Sent.Bytes
					refs := a.spreadAll(t, content(100, 3000, seed))
					return a.share.Status().Written.Bytes-before == sizeOf(refs) && a.Stats().Sent.Bytes == sent
				})
			}
			try(a)
			try(b)
			try(a, b, c)
		}))
	}
}

// A mount that hangs delays its callers once. It keeps one goroutine for each call that
// was under way, and none for later calls.
func TestShareHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, b, c := threeShareNodes(t)
		release := make(chan struct{})
		hang := func(string) error { <-release; return nil }
		a.inject(hang)
		b.inject(hang)
		begun := time.Now()
		refs := a.spreadAll(t, content(100, 3000, 7))
		if took := time.Since(begun); took > 3*time.Second {
			t.Errorf("it took %s", took)
		}
		poll.Until(t, "status tells", func() bool {
			return strings.Contains(a.share.Status().Unusable, "does not answer") && strings.Contains(b.share.Status().Unusable, "does not answer")
		})
		before := runtime.NumGoroutine()
		for i := range 20 {
			begun := time.Now()
			refs = append(refs, a.spreadAll(t, content(100, 3000, uint64(100+i)))...)
			if took := time.Since(begun); took > time.Second {
				t.Errorf("while it hangs a spread took %s", took)
			}
		}
		if n := runtime.NumGoroutine(); n > before+10 {
			t.Errorf("%d goroutines, and %d before", n, before)
		}
		if n := a.share.Status().StuckCalls + b.share.Status().StuckCalls; n == 0 || n > 4 {
			t.Errorf("%d stuck calls", n)
		}
		if !b.store.holds(refs) || !c.store.holds(refs) {
			t.Error("something did not arrive")
		}
		close(release)
		a.heal()
		b.heal()
		a.awaitPeers(t, 2)
		poll.Until(t, "no call is stuck", func() bool { return a.share.Status().StuckCalls+b.share.Status().StuckCalls == 0 })
	})
}

// Files on the share are trusted only after their digest was checked.
func TestPromise_NoLoss_WrongBytesOnTheShare(t *testing.T) {
	for name, spoil := range map[string]func(file string) error{
		"other bytes": func(file string) error {
			b, err := os.ReadFile(file)
			if err != nil {
				return err
			}
			b[len(b)/2] ^= 1
			return os.WriteFile(file, b, 0o600)
		},
		"cut short": func(file string) error { return os.Truncate(file, 1000) },
		"gone":      os.Remove,
		"a FIFO":    func(file string) error { return errors.Join(os.Remove(file), syscall.Mkfifo(file, 0o600)) },
		"a symlink": func(file string) error { return errors.Join(os.Remove(file), os.Symlink("/dev/zero", file)) },
	} {
		t.Run(name, inVirtualTime(func(t *testing.T) {
			dir, a, b, c := threeShareNodes(t)
			var mu sync.Mutex // guards spoilt
			spoilt := false
			for _, x := range []*shareNode{b, c} {
				var once sync.Once
				x.inject(func(op string) error {
					if op == "open a parcel" {
						once.Do(func() {
							mu.Lock()
							defer mu.Unlock()
							if spoilt {
								return
							}
							spoilt = true
							for _, p := range parcels(t, dir) {
								if err := spoil(filepath.Join(dir, "c-1", "blobs", p)); err != nil {
									t.Error(err)
								}
							}
						})
					}
					return nil
				})
			}
			refs := a.spreadAll(t, content(100, 3000, 5))
			for try := uint64(6); !spoilt && try < 26; try++ { // a disk that is slow for a moment counts as unusable, and then no file is spoilt
				a.awaitPeers(t, 2)
				refs = a.spreadAll(t, content(100, 3000, try))
			}
			if !spoilt || !b.store.holds(refs) || !c.store.holds(refs) {
				t.Errorf("it did not arrive whole: spoilt %v, at b %v, at c %v; %+v", spoilt, b.store.holds(refs), c.store.holds(refs), a.share.Status())
			}
			for _, x := range []*shareNode{b, c} {
				for _, ref := range refs {
					x.store.mu.Lock()
					if !bytes.Equal(x.store.blobs[ref.Digest], a.store.blobs[ref.Digest]) {
						t.Error("wrong bytes were taken")
					}
					x.store.mu.Unlock()
				}
			}
		}))
	}
}

// A node with another directory under the same path does not count as a reader.
func TestShareOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := newShareNet(t)
		a, b, c := net.sharer(t, "n-a", shareDir(t)), net.sharer(t, "n-b", shareDir(t)), net.sharer(t, "n-c", shareDir(t))
		for _, x := range []*shareNode{a, b, c} {
			poll.Until(t, "it is open", func() bool { return x.share.Nonce() != "" })
		}
		a.spreadAll(t, content(100, 3000, 1))
		if st := a.share.Status(); len(st.Peers) != 0 || st.Written.Bytes != 0 {
			t.Errorf("status %+v", st)
		}
	})
}

// A node does not use more than its part of the share.
func TestShareIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, a, _, _ := threeShareNodes(t, func(l *share.Limits) { l.MaxBytes = 100_000 })
		a.spreadAll(t, content(100, 3000, 1))
		if st := a.share.Status(); st.Written.Bytes != 0 || st.ParcelBytes != 0 {
			t.Errorf("status %+v", st)
		}
	})
}

// The parcel of an offer must have the one name that a parcel of these blobs can have.
// No other name reaches the file system.
func TestOfferOfAnotherParcel(t *testing.T) {
	secret := []byte("outside of the share")
	own, other := manifest.DigestOf(secret).String(), manifest.DigestOf([]byte("x")).String()
	for _, parcel := range []string{"../../../outside", "/etc/passwd", ".", "x", other, strings.ToUpper(own), own + "/", share.Marker} {
		t.Run(strings.ReplaceAll(parcel, "/", "_"), inVirtualTime(func(t *testing.T) {
			net := newShareNet(t)
			b := net.sharer(t, "n-b", shareDir(t))
			poll.Until(t, "the share is open", func() bool { return b.share.Nonce() != "" })
			b.inject(func(op string) error {
				if op == "open a parcel" {
					t.Errorf("%q was looked for on the share", parcel)
				}
				return nil
			})
			offer := offerOf(1, false, secret)
			offer.Parcel = parcel
			s := net.raw("n-b")
			if err := s.Send(&pb.PushRequest{Offer: offer}); err != nil {
				t.Fatal(err)
			}
			if m, err := s.Recv(); status.Code(err) != codes.InvalidArgument {
				t.Errorf("answered %v, %v", m, err)
			}
		}))
	}
}
