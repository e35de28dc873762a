package transport

import (
	"maps"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// The number of joins that are answered each second. One limit holds for each
// host, so that a host cannot keep others out. Another one holds for all hosts
// together, because each join needs an entry of the log.
const (
	hostJoins, hostJoinBurst = 5, 20
	allJoins, allJoinBurst   = 20, 40
	// maxLimited bounds the number of hosts with a limit of their own.
	maxLimited = 1024
)

// hostLimit is a limit for each host under one for all of them. Safe for
// concurrent use.
type hostLimit struct {
	mu    sync.Mutex
	all   *rate.Limiter
	hosts map[string]*rate.Limiter
}

func newHostLimit() *hostLimit {
	return &hostLimit{all: rate.NewLimiter(allJoins, allJoinBurst), hosts: map[string]*rate.Limiter{}}
}

func (l *hostLimit) allow(host string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	of := l.hosts[host]
	if of == nil {
		if len(l.hosts) >= maxLimited {
			// A bucket that is full again can be deleted.
			maps.DeleteFunc(l.hosts, func(_ string, other *rate.Limiter) bool { return other.TokensAt(now) >= hostJoinBurst })
		}
		if len(l.hosts) >= maxLimited {
			return false
		}
		of = rate.NewLimiter(hostJoins, hostJoinBurst)
		l.hosts[host] = of
	}
	return of.AllowN(now, 1) && l.all.AllowN(now, 1)
}
