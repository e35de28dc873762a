package setup

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"syscall"

	"github.com/gatesync/gatesync/internal/base/smallfile"
	"github.com/gatesync/gatesync/internal/platform"
)

// ProbeHTTP returns an error unless a URL answers with a status below 500.
func ProbeHTTP(ctx context.Context, url string) error {
	status, err := statusOf(ctx, url)
	if err == nil && status >= http.StatusInternalServerError {
		return fmt.Errorf("%s answers %d %s", url, status, http.StatusText(status))
	}
	return err
}

// statusOf asks a URL, without a proxy and without following a redirect. It accepts any certificate,
// because it sends no secret and a gateway's certificate does not name its loopback address.
func statusOf(ctx context.Context, url string) (int, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	t := &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} //nolint:gosec // see above
	t.DialContext = platform.From(ctx).Dial
	defer t.CloseIdleConnections()
	res, err := t.RoundTrip(req)
	if err != nil {
		return 0, fmt.Errorf("%s does not answer: %w", url, err)
	}
	return res.StatusCode, res.Body.Close()
}

// ProbePID returns an error unless the process in the first line of a pid file exists. It needs no right over that process.
func ProbePID(file string) error {
	content, err := smallfile.Read(file, smallfile.PID)
	if err != nil {
		return err
	}
	line, _, _ := strings.Cut(string(content), "\n")
	pid, err := strconv.ParseInt(strings.TrimSpace(line), 10, 32)
	if err != nil || pid <= 0 {
		return fmt.Errorf("%s has no process id", file)
	}
	if err := syscall.Kill(int(pid), 0); err != nil && !errors.Is(err, syscall.EPERM) {
		return fmt.Errorf("process %d of %s: %w", pid, file, err)
	}
	return nil
}
