package release

import (
	"context"
	"net/http"
	"time"

	"github.com/gatesync/gatesync/internal/base/redact"
	"github.com/gatesync/gatesync/internal/platform"
)

// get asks a URL. Any status below 400 is a success. A redirect is an answer, and is not followed.
func get(ctx context.Context, url string, limit time.Duration) (o Outcome) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	o.At = time.Now()
	defer func() { o.Seconds, o.Why = time.Since(o.At).Seconds(), redact.Passwords(o.Why) }()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		o.Why = err.Error()
		return o
	}
	t := &http.Transport{DisableKeepAlives: true, DialContext: platform.From(ctx).Dial} // the gateway of this machine needs no proxy
	defer t.CloseIdleConnections()
	client := &http.Client{Transport: t, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	res, err := client.Do(req)
	if err != nil {
		o.Why = err.Error()
		return o
	}
	_ = res.Body.Close()
	if o.OK = res.StatusCode < http.StatusBadRequest; !o.OK {
		o.Why = url + " answers " + res.Status
	}
	return o
}
