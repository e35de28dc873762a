package gateways

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
)

// pace is the time between two requests of one client.
const pace = 10 * time.Millisecond

// client gives up on a gateway that does not answer within a few seconds.
func client() *http.Client {
	return &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{}}
}

// get sends one request with a connection of its own.
func get(url string) (status int, body string, err error) {
	c := client()
	defer c.CloseIdleConnections()
	return getWith(c, url)
}

func getWith(c *http.Client, url string) (status int, body string, err error) {
	res, err := c.Get(url)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return res.StatusCode, strings.TrimSpace(string(text)), err
}

// load is a client that sends one request after the other.
type load struct {
	stop          context.CancelFunc
	done          chan struct{}
	asked, failed int // to be read after end
	last          string
}

// startLoad sends requests to url until end is called. Each answer has to be some version.
func startLoad(ctx context.Context, url string) *load {
	ctx, stop := context.WithCancel(ctx)
	l := &load{stop: stop, done: make(chan struct{})}
	go func() {
		defer close(l.done)
		c := client()
		defer c.CloseIdleConnections()
		for await.For(ctx, pace) == nil {
			status, body, err := getWith(c, url)
			l.asked++
			if err != nil || status != 200 || !strings.Contains(body, "version") {
				l.failed++
				l.last = fmt.Sprintf("%d %.80q %v", status, body, err)
			}
		}
	}()
	return l
}

func (l *load) end() {
	l.stop()
	<-l.done
}
