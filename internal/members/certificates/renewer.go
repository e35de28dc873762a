package certificates

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"google.golang.org/grpc"

	"github.com/gatesync/gatesync/cluster"
	"github.com/gatesync/gatesync/internal/base/backoff"
	"github.com/gatesync/gatesync/internal/base/longlock"
	"github.com/gatesync/gatesync/internal/base/pulse"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/raftstore/machine"
	"github.com/gatesync/gatesync/transport"
)

const (
	// checkInterval is how often the Renewer reads the files and checks the certificate's
	// age. A person or an own PKI may have replaced the files.
	checkInterval = time.Minute
	// firstRenewDelay is the delay after a failed renewal. It doubles with each failure, up to
	// maxRenewDelay or an eighth of the certificate's remaining validity.
	firstRenewDelay = 5 * time.Second
	maxRenewDelay   = 5 * time.Minute
	renewTimeout    = 10 * time.Second
	// warnInterval is how often the Renewer warns of a certificate that expires soon.
	warnInterval = 24 * time.Hour
)

// dialer connects to members by id.
type dialer interface {
	Dial(ctx context.Context, id cluster.NodeID) (*grpc.ClientConn, error)
}

// Renewer renews this node's certificate after two thirds of its lifetime, and at once when
// the cluster signs with another CA. It also writes the CAs that the log names to the CA
// file. Open connections are kept. With certificates of an operator's PKI, it only reloads
// the files.
type Renewer struct {
	Identity *transport.Identity
	Files    transport.Files
	OwnPKI   bool // the files belong to the operator's PKI
	Log      renewLog
	LogRead  func() bool             // reports whether the log was read since the start
	Prune    func() []cluster.NodeID // cuts connections whose certificates are not trusted any more
	Reload   <-chan struct{}         // a person asks to read the files now
	Others   func() []cluster.NodeID // members that can sign when this node cannot
	Dial     dialer
	Sign     func(csrDER []byte) (*pb.RenewResponse, error) // signs on this node
	Now      func() time.Time
	Life     time.Duration // of the certificates that this node signs; 0 means any
	Logger   *slog.Logger

	following longlock.Mutex // held by follow, which may wait for another member

	warned   time.Time           // when the Renewer last warned that the certificate ends soon
	failures int                 // in a row
	followed machine.Authorities // of the log, when follow last succeeded with them
}

// renewLog is what the Renewer needs of the log.
type renewLog interface {
	Authorities() machine.Authorities
	Watch() (ch <-chan struct{}, stop func())
}

// Run works until ctx ends.
func (r *Renewer) Run(ctx context.Context) error {
	ch, stop := r.Log.Watch()
	defer stop()
	look := time.NewTimer(0)
	defer look.Stop()
	for {
		var err error
		pulse.Idle(ctx)
		select {
		case <-ctx.Done():
			return nil
		case <-r.Reload:
			pulse.Busy(ctx, pulse.Short)
			err = r.look(ctx)
		case <-look.C:
			pulse.Busy(ctx, pulse.Short)
			err = r.look(ctx)
		case <-ch:
			if r.failures > 0 {
				continue // a change of the log must not shorten the pause
			}
			pulse.Busy(ctx, pulse.Short)
			now, read := r.Log.Authorities(), r.LogRead()
			if reflect.DeepEqual(now, r.followed) && !r.due() {
				continue // most changes of the log do not concern certificates
			}
			planned := renewalTime(r.Identity)
			if err = r.follow(ctx); err == nil && read {
				r.followed = now
			}
			if err == nil && renewalTime(r.Identity).Equal(planned) {
				continue // otherwise the next look is planned anew, because it may have to come sooner
			}
		}
		pause := r.pause(err)
		if err != nil && ctx.Err() == nil {
			_, end := r.Identity.Validity()
			r.Logger.Warn("this node's certificates could not be brought up to date; trying again", "in", pause, "ends", end, "err", err)
		}
		look.Reset(pause)
	}
}

// RunOnce renews the certificate if that is due, and writes the CAs of the log to the CA file. It may be called while Run works.
func (r *Renewer) RunOnce(ctx context.Context) error { return r.follow(ctx) }

// pause returns the time until the next look. err is the result of the last one.
func (r *Renewer) pause(err error) time.Duration {
	if err != nil {
		_, end := r.Identity.Validity()
		limit := min(maxRenewDelay, max(firstRenewDelay, end.Sub(r.Now())/8))
		r.failures++
		return backoff.Delay(firstRenewDelay, limit, r.failures-1)
	}
	r.failures = 0
	if r.OwnPKI {
		return checkInterval
	}
	return min(checkInterval, max(time.Second, renewalTime(r.Identity).Sub(r.Now())))
}

// look reads the files again, renews the certificate if that is due, and warns.
func (r *Renewer) look(ctx context.Context) error {
	before := r.Identity.CAPEM()
	if err := r.Identity.Reload(); err != nil {
		return fmt.Errorf("read the certificates again (the old ones stay in use): %w", err)
	}
	if !bytes.Equal(before, r.Identity.CAPEM()) {
		r.trustChanged()
	}
	defer r.warn()
	return r.follow(ctx)
}

// follow renews the certificate if the clock or the log demands it, and writes the CAs
// of the log to the CA file.
func (r *Renewer) follow(ctx context.Context) error {
	if r.OwnPKI {
		return nil
	}
	r.following.Lock()
	defer r.following.Unlock()

	due := r.due()
	if !r.LogRead() { // the CAs in the log may be outdated, so only the clock counts
		if !due {
			return nil
		}
		return r.renew(ctx)
	}
	a := r.Log.Authorities()
	if len(a.Key) == 0 {
		return nil
	}
	if issuer, _ := r.Identity.Issuer(); due || issuer != a.Signing.Fingerprint || r.tooLong() {
		if err := r.renew(ctx); err != nil {
			return err
		}
	}
	trusted, err := bundle(a)
	if err != nil || bytes.Equal(trusted, r.Identity.CAPEM()) {
		return err
	}
	if err := transport.WriteRenewed(r.Files, trusted, nil); err != nil {
		return err
	}
	if err := r.Identity.Reload(); err != nil {
		return err
	}
	r.trustChanged()
	return nil
}

// due reports whether the certificate is old enough to renew it, and a renewal would
// help. It does not help when the certificate already ends with its CA. A certificate
// that is not valid yet was made while a clock was wrong, so it is due, too.
func (r *Renewer) due() bool {
	begin, end := r.Identity.Validity()
	_, caEnd := r.Identity.Issuer()
	now := r.Now()
	return now.Before(begin) || now.After(renewalTime(r.Identity)) && end.Before(caEnd)
}

// tooLong reports whether the certificate is valid for longer than the settings allow
// now.
func (r *Renewer) tooLong() bool {
	_, end := r.Identity.Validity()
	return r.Life > 0 && end.Sub(r.Now()) > r.Life+r.Life/10
}

// trustChanged cuts the connections that the CAs of the CA file do not allow any more.
func (r *Renewer) trustChanged() {
	r.Logger.Info("installed the cluster's CAs", "trusted", r.Identity.Trusted())
	if cut := r.Prune(); len(cut) > 0 {
		r.Logger.Info("closed the connections whose certificates are not trusted any more", "nodes", cut)
	}
}

func (r *Renewer) renew(ctx context.Context) error {
	err := renew(r.Identity, r.Files, func(csr []byte) (*pb.RenewResponse, error) { return r.obtain(ctx, csr) })
	if err != nil {
		return err
	}
	_, end := r.Identity.Validity()
	r.Logger.Info("renewed this node's certificate", "ends", end)
	return nil
}

// warn logs once a day that the certificate ends soon.
func (r *Renewer) warn() {
	begin, end := r.Identity.Validity()
	now := r.Now()
	if left := end.Sub(now); left > WarnBefore(end.Sub(begin)) || now.Sub(r.warned) < warnInterval {
		return
	}
	r.warned = now
	todo := "it renews itself as soon as this node has read the log, or a member answers"
	if r.OwnPKI {
		todo = "install a new one from your PKI; no restart is needed"
	}
	r.Logger.Warn("this node's certificate expires soon: "+todo, "ends", end, "days_left", int(end.Sub(now).Hours()/24))
}

// WarnBefore returns how long before its expiry a certificate causes a warning. life is its
// period of validity. A working renewal happens long before that.
func WarnBefore(life time.Duration) time.Duration { return min(30*24*time.Hour, life/4) }

// renewalTime returns the time at two thirds of a certificate's lifetime.
func renewalTime(id *transport.Identity) time.Time {
	begin, end := id.Validity()
	return begin.Add(end.Sub(begin) * 2 / 3)
}

// obtain signs on this node. If that fails, it asks the other members, one by one.
func (r *Renewer) obtain(ctx context.Context, csr []byte) (*pb.RenewResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, renewTimeout)
	defer cancel()
	res, err := r.Sign(csr)
	if err == nil {
		return res, nil
	}
	for _, id := range r.Others() {
		conn, derr := r.Dial.Dial(ctx, id)
		if derr == nil {
			res, derr = pb.NewClusterClient(conn).Renew(ctx, &pb.RenewRequest{CsrDer: csr})
		}
		if derr == nil {
			return res, nil
		}
		err = errors.Join(err, derr)
	}
	return nil, err
}
