package guides

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/booted"
)

const (
	requestInterval = 100 * time.Millisecond
	// detectionTime is how long HAProxy needs by default to give up a silent server: three checks that time out, with their pauses.
	detectionTime = 12 * time.Second
)

// client sends requests through the load balancer, and fails the test if one of them fails.
type client struct {
	http     *http.Client
	excused  atomic.Int64 // until when a request may fail, in Unix nanoseconds
	answered atomic.Int64 // requests that began after that time
}

func newClient(on *booted.Host) *client {
	return &client{http: &http.Client{Timeout: 20 * time.Second, Transport: &http.Transport{DialContext: on.Dial, DisableKeepAlives: true}}}
}

// get returns the body of an answer with the status 200.
func (c *client) get(url string) (string, error) {
	resp, err := c.http.Get(url)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", url, resp.Status, body)
	}
	return string(body), err
}

// run sends requests until the test ends.
func (c *client) run(t *testing.T, url string) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	t.Cleanup(func() { stop(); running.Wait() })
	running.Go(func() {
		for tick := time.Tick(requestInterval); ctx.Err() == nil; <-tick {
			began := time.Now()
			switch _, err := c.get(url); {
			case began.UnixNano() < c.excused.Load():
			case err != nil:
				t.Errorf("a request has failed at %s: %v", began.Format(time.TimeOnly), err)
				return
			default:
				c.answered.Add(1)
			}
		}
	})
}

// loseGateway calls lose, and lets requests fail until the balancer can know of the loss.
func (c *client) loseGateway(lose func()) {
	c.excused.Store(time.Now().Add(time.Hour).UnixNano())
	lose()
	c.excused.Store(time.Now().Add(detectionTime).UnixNano())
}

// watch returns when the requests of some time have been answered.
func (c *client) watch(t *testing.T, d time.Duration) {
	t.Helper()
	want := c.answered.Load() + int64(d/requestInterval)
	awaitSuccess(t, func() error {
		if left := want - c.answered.Load(); left > 0 && !t.Failed() {
			return fmt.Errorf("%d requests are not answered", left)
		}
		return nil
	})
}

func awaitSuccess(t *testing.T, try func() error) {
	t.Helper()
	if err := booted.Retry(try); err != nil {
		t.Fatal(err)
	}
}
