package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/cmd/gatesync/internal/systemd"
	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
	"github.com/gatesync/gatesync/transport"
)

// tryDaemon has the running daemon try a write and the check in each tree. It outlasts a restart to rejoin the cluster.
func (a *app) tryDaemon(ctx context.Context) (err error) {
	var res *pb.DoctorResponse

	// The deadline limits only the retries. One self-test may take longer, because its check gets all of hooks.timeout.
	retryUntil := time.Now().Add(serviceStartTimeout)
	_ = await.Poll(ctx, daemonPollInterval, func() bool { // err has the last failure
		res, err = a.ask().Doctor(ctx, &pb.DoctorRequest{Trial: true})
		return !daemonLost(err) || time.Now().After(retryUntil)
	})

	for _, line := range res.GetUntried() {
		fmt.Fprintf(a.Stderr, "warning: %s; see `gatesync status`\n", text.Printable(line))
	}
	if failed := res.GetFailed(); len(failed) > 0 {
		return fmt.Errorf("the daemon runs, but it has found a problem; correct this, and run the command again:\n  %s",
			text.Lines(strings.Join(failed, "\n  ")))
	}
	return err
}

// logTrial is tryDaemon for the daemon of this process, which keeps running after a failure as the service does.
func (a *app) logTrial(ctx context.Context, logger *slog.Logger) {
	res, err := a.ask().Doctor(ctx, &pb.DoctorRequest{Trial: true})
	switch {
	case ctx.Err() != nil:
	case err != nil:
		logger.Warn("the self-test could not run", "err", err)
	case len(res.GetFailed()) > 0:
		logger.Error("the self-test has failed", "why", strings.Join(res.GetFailed(), "; "))
	case len(res.GetUntried()) > 0:
		logger.Warn("the self-test is incomplete", "why", strings.Join(res.GetUntried(), "; "))
	default:
		logger.Info("the self-test has passed")
	}
}

// refuseForeground keeps root from running the service's node, because the service could not use the files that root leaves.
func (a *app) refuseForeground() error {
	var node syscall.Stat_t
	if os.Geteuid() != 0 || a.daemon.notifier != nil || !config.HasService(a.dataDir) ||
		syscall.Stat(datadir.Dir(a.dataDir).NodePath(), &node) != nil || node.Uid == 0 {
		return nil
	}
	return fmt.Errorf("this node belongs to the service, which could not use the files of a daemon that runs as root: run `%s`, "+
		"or run the daemon as user %d; nothing was changed", config.StartCommand(a.dataDir), node.Uid)
}

// refuseOtherDaemon returns an error if a daemon outside the service has the node, because it would answer for the service.
func (a *app) refuseOtherDaemon(ctx context.Context) error {
	if !a.daemonAnswers(ctx) {
		return nil
	}
	out, err := systemd.Systemctl(ctx, "show", "--property=MainPID", systemd.Unit)
	if strings.TrimSpace(out) == "MainPID=0" {
		return errors.New("a daemon runs this node outside the service: stop it, and run the command again; nothing was changed")
	}
	return err
}

func (a *app) daemonAnswers(ctx context.Context) bool {
	return a.withLocal(ctx, func(pb.LocalClient) error { return nil }) == nil
}

// warnOfUnreachable tries the addresses of --advertise and --health. It only warns, because NAT and a stopped gateway are valid.
func (a *app) warnOfUnreachable(ctx context.Context, f *upFlags, advertised string) {
	if config.IsURL(f.health) && !webprobe.AsksElsewhere(ctx, f.health) {
		if err := webprobe.AskHealth(ctx, f.health, 3*time.Second); err != nil {
			fmt.Fprintf(a.Stderr, "warning: --health fails now, so this gateway counts as unhealthy: %s\n", redact.Passwords(err.Error()))
		}
	}
	if f.settings.Advertise != "" {
		if _, err := transport.ClusterAt(ctx, advertised); err != nil {
			fmt.Fprintf(a.Stderr, "warning: no node answers at --advertise; unless NAT is the cause, correct the flag: %v\n", err)
		}
	}
}
