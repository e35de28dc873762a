package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/gen"
)

// defaultFleet is how many nodes the scenario fleet has without -nodes.
const defaultFleet = 40

// fleet gives many nodes a small tree, and then runs the parts of a scenario.
func fleet(parts ...func(*trial) error) func(*trial) error {
	return func(l *trial) error {
		corpus, err := l.tree(gen.Params{Seed: 16, Configs: l.count(200), MinConfig: 6000, MaxConfig: 6000})
		if err != nil {
			return err
		}
		if err := l.take("", corpus, len(l.roots)); err != nil {
			return err
		}

		for _, part := range parts {
			if err := part(l); err != nil {
				return err
			}
		}
		return l.equal()
	}
}

// editsInFleet measures edits on the first and the last node.
func editsInFleet(l *trial) error {
	name := fmt.Sprintf("%d nodes", len(l.nodes))
	for i, author := range []int{0, len(l.nodes) - 1} {
		edits, err := l.smallEdits(author, 10, func() error { return l.nodes[author].quiet("wait") })
		if err != nil {
			return err
		}
		row := name + ": one edit on the " + []string{"first", "last"}[i]
		l.note(row+", until all have it", sample{Seconds: median(edits, func(e editTimes) float64 { return e.arrived.Seconds() })})
		l.note(row+", until `wait` returns", sample{Seconds: median(edits, func(e editTimes) float64 { return e.confirmed.Seconds() })})
	}
	return nil
}

// atRest measures what a node uses in a second without changes. 10 ms of processor time are 1 % of a
// core. The bytes are the mean of all nodes.
func atRest(l *trial) error {
	if err := await.For(l.ctx, l.span(15*time.Second)); err != nil {
		return err
	}

	row := fmt.Sprintf("%d nodes at rest, each second", len(l.nodes))
	before, err := l.usage()
	if err != nil {
		return err
	}
	if err := await.For(l.ctx, l.span(restTime)); err != nil {
		return err
	}
	after, err := l.usage()
	if err != nil {
		return err
	}
	typical, busiest := after.perSecondSince(before)
	l.note(row+": median", typical)
	l.note(row+": the busiest", busiest)
	return nil
}

// usage is what the nodes of a cluster have used until some time.
type usage struct {
	at        time.Time
	processor []time.Duration // of each node
	sent      int64
}

func (l *trial) usage() (u usage, err error) {
	u.at = time.Now()
	for _, n := range l.nodes {
		used, err := scheduled(os.DirFS(fmt.Sprint("/proc/", n.daemon.cmd.Process.Pid)))
		if err != nil {
			return u, fmt.Errorf("%s: %w", n.name, err)
		}
		u.processor = append(u.processor, used)
	}
	u.sent, err = l.traffic()
	return u, err
}

func (u usage) perSecondSince(before usage) (typical, busiest sample) {
	span := u.at.Sub(before.at).Seconds()
	var shares []float64
	for i, used := range u.processor {
		shares = append(shares, (used-before.processor[i]).Seconds()/span)
	}
	slices.Sort(shares)
	sent := float64(u.sent-before.sent) / span / float64(len(shares))
	return sample{Processor: shares[len(shares)/2], Sent: int64(sent)}, sample{Processor: shares[len(shares)-1]}
}

// scheduled returns how long the threads of a process have run, given its directory in /proc.
// The file stat is too coarse for an idle daemon, because it counts in steps of 10 ms.
func scheduled(process fs.FS) (sum time.Duration, err error) {
	files, err := fs.Glob(process, "task/*/schedstat")
	if len(files) == 0 {
		return 0, errors.Join(errors.New("the process has ended, or the kernel has no schedstat"), err)
	}
	for _, file := range files {
		text, err := fs.ReadFile(process, file)
		if err != nil {
			return 0, err
		}
		var nanoseconds int64
		if _, err := fmt.Sscan(string(text), &nanoseconds); err != nil {
			return 0, fmt.Errorf("%s: %w", file, err)
		}
		sum += time.Duration(nanoseconds)
	}
	return sum, nil
}
