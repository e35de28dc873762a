package up

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/datadir"
	"github.com/gatesync/gatesync/internal/host/platform"
	"github.com/gatesync/gatesync/internal/web"
	"github.com/gatesync/gatesync/node/status"
	"github.com/gatesync/gatesync/transport"
)

// memoryFile is the file in the data directory that has the memory of a waiting node.
const memoryFile = "founding.json"

// founder connects the founding rule with the disk and the network. It is safe for concurrent use.
type founder struct {
	dir datadir.Dir
	key []byte
	run string
	// addressKey lets the survivor of a pair find out that this node has the voter's address.
	addressKey string
	waitsFor   atomic.Pointer[string] // never nil

	mu      sync.Mutex
	rule    founding
	saved   memory
	saveErr error
}

// newFounder reads the memory that an earlier run has left.
func newFounder(dir datadir.Dir, key []byte, run string) (*founder, error) {
	s := &founder{dir: dir, key: key, run: run, addressKey: rand.Text()}
	s.waitsFor.Store(new("a cluster"))
	if err := datadir.ReadJSON(dir.Path(memoryFile), &s.saved); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: remove %s", err, dir.Path(memoryFile))
	}
	s.rule = founding{run: run, memory: s.saved}
	return s, nil
}

// update changes the rule's state, and saves its memory. After a failure, it always fails.
func (s *founder) update(change func(*founding)) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.rule)
	m := s.rule.memory
	if s.saveErr == nil && (m.Vote != s.saved.Vote || !slices.Equal(m.Members, s.saved.Members)) {
		if s.saveErr = os.MkdirAll(string(s.dir), 0o700); s.saveErr == nil {
			s.saveErr = datadir.WriteJSON(s.dir.Path(memoryFile), m)
		}
		s.saved = m
	}
	return s.saveErr
}

// serve opens the node's port and its HTTP port. stop closes them and waits.
func (s *founder) serve(ctx context.Context, cfg config.Config) (stop func(), err error) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	stop = func() { cancel(); wg.Wait() }
	port, err := transport.ListenStandby(transport.StandbyConfig{
		Listen: cfg.Listen, Key: s.key, AddressKey: s.addressKey, Answer: s.answer, Called: s.called, Host: platform.From(ctx),
	})
	if err != nil {
		stop()
		return nil, err
	}
	wg.Go(func() { port.Run(ctx) })
	if cfg.HTTP == "" {
		return stop, nil
	}
	health, err := web.Listen(web.Config{Listen: cfg.HTTP, Source: healthSource{s, cfg.Name}, Host: platform.From(ctx)})
	switch {
	case err == nil:
		wg.Go(func() { _ = health.Run(ctx) }) // a failure shows in the health check
	case !cfg.HTTPUnset || !errors.Is(err, syscall.EADDRINUSE): // the daemon takes another port if none was chosen
		stop()
		return nil, err
	}
	return stop, nil
}

func (s *founder) answer(body []byte) []byte {
	var q question
	var a answer
	if json.Unmarshal(body, &q) != nil || s.update(func(f *founding) { a = f.answer(time.Now(), q) }) != nil {
		return nil
	}
	body, _ = json.Marshal(a) // it has only strings and numbers
	return body
}

func (s *founder) called(host string) {
	_ = s.update(func(f *founding) { f.caller, f.calledAt = host, time.Now() }) // the next survey returns the error
}

// ask asks all other seats at once, and returns the seats with their answers.
func (s *founder) ask(ctx context.Context, seats []seat, ballot string) []seat {
	body, _ := json.Marshal(question{Run: s.run, Ballot: ballot}) // it has only strings
	return await.All(seats, func(at seat) seat {
		if !at.self {
			at.presence, at.answer, at.err = s.askOne(ctx, at.address, body)
		}
		return at
	})
}

func (s *founder) askOne(ctx context.Context, address string, question []byte) (presence, answer, error) {
	body, isMember, err := transport.AskStandby(ctx, address, s.key, question)
	var a answer
	switch {
	case isMember:
		return member, a, nil
	case errors.Is(err, syscall.ECONNREFUSED) && !errors.As(err, new(*transport.ProxyError)):
		return closed, a, err
	case err != nil:
		return silent, a, err
	case json.Unmarshal(body, &a) != nil:
		return silent, answer{}, fmt.Errorf("%s cannot answer: see its log", address)
	}
	return waiting, a, nil
}

// healthSource describes a waiting node to the HTTP server: it is alive, and not ready.
type healthSource struct {
	founder *founder
	name    string
}

func (h healthSource) State() web.State { return web.State{Name: h.name} }
func (h healthSource) Stuck() []string  { return nil }

// Diagnosed implements web.Source. A node without a cluster has no findings.
func (healthSource) Diagnosed(context.Context) status.Status { return status.Status{} }

func (h healthSource) Unready() []string {
	return []string{"this node belongs to no cluster yet: it is waiting for " + *h.founder.waitsFor.Load()}
}
