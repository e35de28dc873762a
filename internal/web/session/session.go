package session

import (
	"crypto/rand"
	"crypto/subtle"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// LinkTimeout is how long an unused link works.
	LinkTimeout = 5 * time.Minute
	// MaxDuration is the length of the longest session.
	MaxDuration = 24 * time.Hour
	// maxEntries bounds the links and sessions together.
	maxEntries = 1000
)

// Link begins one session.
type Link struct {
	ID, Code string
	Expires  time.Time
}

// Session is a browser that is signed in. A request needs both ID and Secret.
type Session struct {
	ID        string // part of each URL
	Secret    string // the value of the cookie
	FormToken string // part of each form
	User      string // who asked for the link
	Host      string // the Host header with which the link was used
	Expires   time.Time
}

// entry is a link until it is used, and a session afterwards.
type entry struct {
	Session
	code     string // empty after its use
	duration time.Duration
}

// Store has the links and sessions of a daemon. It is safe for concurrent use.
type Store struct {
	now func() time.Time

	mu      sync.Mutex
	entries map[string]entry
}

// NewStore returns an empty store that reads the time from now.
func NewStore(now func() time.Time) *Store { return &Store{now: now, entries: map[string]entry{}} }

// Issue returns a link for a session of a user. A full store drops the entry that expires first.
func (s *Store) Issue(user string, duration time.Duration) Link {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropExpired()
	if len(s.entries) >= maxEntries {
		first := slices.MinFunc(slices.Collect(maps.Values(s.entries)), func(a, b entry) int { return a.Expires.Compare(b.Expires) })
		delete(s.entries, first.ID)
	}
	l := Link{ID: rand.Text(), Code: rand.Text(), Expires: s.now().Add(LinkTimeout)}
	s.entries[l.ID] = entry{Session{ID: l.ID, User: user, Expires: l.Expires}, l.Code, min(duration, MaxDuration)}
	return l
}

// Redeem uses up a link and begins its session. It reports whether the link was valid.
func (s *Store) Redeem(id, code, host string) (Session, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[id]
	if !matches(code, e.code) || !s.now().Before(e.Expires) {
		return Session{}, false
	}
	e.code, e.Secret, e.FormToken, e.Host, e.Expires = "", rand.Text(), rand.Text(), host, s.now().Add(e.duration)
	s.entries[id] = e
	return e.Session, true
}

// Find returns the session of a request, and reports whether there is one.
func (s *Store) Find(id, secret, host string) (Session, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.entries[id]
	if !matches(secret, e.Secret) || host != e.Host || !s.now().Before(e.Expires) {
		return Session{}, false
	}
	return e.Session, true
}

// End ends one session.
func (s *Store) End(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.entries, id)
}

// EndAll ends all sessions and links, and returns their number.
func (s *Store) EndAll() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dropExpired()
	n := len(s.entries)
	clear(s.entries)
	return n
}

func (s *Store) dropExpired() {
	now := s.now()
	maps.DeleteFunc(s.entries, func(_ string, e entry) bool { return !now.Before(e.Expires) })
}

// matches compares in constant time. An empty secret matches nothing.
func matches(given, secret string) bool {
	return secret != "" && subtle.ConstantTimeCompare([]byte(given), []byte(secret)) == 1
}
