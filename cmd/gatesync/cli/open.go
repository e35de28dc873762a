package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/gatesync/gatesync/internal/base/text"
	"github.com/gatesync/gatesync/internal/web/session"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

func (a *app) openCmd() *cobra.Command {
	var base string
	var revoke bool
	duration := time.Hour
	cmd := &cobra.Command{
		Use:   "open",
		Short: "Print a link that signs a browser in to the status page",
		Long: `Print a link to the status page of this node. The browser that opens it can read the
content of files, and use the buttons for all nodes. Its actions are recorded with
your name. Without such a link the page is read-only, also with http_token.

The link works once, within five minutes. The session ends after the time given by
--for, with --revoke, or when the daemon stops.`,
		Example: `  gatesync open
  gatesync open --for 8h --url https://gw1.example.com
  gatesync open --revoke`,
	}
	durationVar(cmd.Flags(), &duration, "for", "how long the browser stays signed in, at most 24h")
	cmd.Flags().StringVar(&base, "url", "", "address at which your browser reaches the page, behind a proxy or a forwarded port")
	cmd.Flags().BoolVar(&revoke, "revoke", false, "end all sessions and unused links of this node")
	cmd.MarkFlagsMutuallyExclusive("revoke", "for")
	cmd.MarkFlagsMutuallyExclusive("revoke", "url")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if duration <= 0 || duration > session.MaxDuration {
			return usage(cmd, errors.New("--for must be greater than zero, and at most 24h"))
		}
		if base = strings.TrimSuffix(base, "/"); base != "" && !isOrigin(base) {
			return usage(cmd, fmt.Errorf("--url %q: give a scheme and a host without a path, like http://127.0.0.1:8000", base))
		}
		if revoke {
			res, err := pb.NewPageClient(daemonCalls{a}).ClosePage(cmd.Context(), &pb.ClosePageRequest{})
			if err != nil {
				return err
			}
			return a.printResult(map[string]uint32{"revoked": res.GetEnded()}, "revoked %s\n", text.Plural(int(res.GetEnded()), "link"))
		}
		return a.openPage(cmd.Context(), pb.NewPageClient(daemonCalls{a}), base, duration)
	}
	return a.jsonFlag(cmd)
}

func isOrigin(typed string) bool {
	u, err := url.Parse(typed)
	return err == nil && u.Host != "" && (typed == "http://"+u.Host || typed == "https://"+u.Host)
}

func (a *app) openPage(ctx context.Context, daemon pb.PageClient, base string, duration time.Duration) error {
	res, err := daemon.OpenPage(ctx, &pb.OpenPageRequest{SessionNs: int64(duration)})
	if err != nil {
		return err
	}
	host, port, err := net.SplitHostPort(res.GetAddress())
	if err != nil {
		return fmt.Errorf("the address of the page: %w", err)
	}
	if net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	address := net.JoinHostPort(host, port)
	link := cmp.Or(base, "http://"+address) + res.GetLink()
	fmt.Fprintln(a.textOut(), link)
	fmt.Fprintf(a.textErr(), "The link works once, within %s, and signs a browser in for %s.\n",
		text.Span(session.LinkTimeout), text.Span(duration))
	if base == "" && net.ParseIP(host).IsLoopback() {
		fmt.Fprintf(a.textErr(), "From another machine, forward the port first: ssh -L %s HOST\n", text.Quote(address+":"+address))
	}
	return a.printFacts(struct {
		URL     string    `json:"url"`
		Expires time.Time `json:"expires"`
		Session float64   `json:"session_seconds"`
	}{link, time.Unix(0, res.GetExpiresNs()).UTC(), duration.Seconds()})
}
