package main

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/gatesync/gatesync/internal/base/await"
	"github.com/gatesync/gatesync/internal/testbed/gen"
)

// farScenarios returns the scenarios between data centres.
func farScenarios(c corpora, daemons, joiners []program) []scenario {
	far := line{roundTrip: 80 * time.Millisecond}
	lossy := line{roundTrip: far.roundTrip, loss: 0.01}
	plain := append([]program{rsync("rsync")}, daemons...)
	packed := append([]program{rsync("rsync -z", "-z")}, joiners...)
	tree := gen.Params{Seed: 14, Configs: c.count(2000), MinConfig: 6000, MaxConfig: 6000, Archives: 20, Archive: c.size(4 << 20)}
	return []scenario{
		{"far-file", over(far, plain), 2, largeFile("80 ms: 64 MB to two copies", 64<<20)},
		{"far-join", over(far, packed), 1, joinWith("80 ms: a new node gets 96 MB", tree)},
		{"far-edit", over(far, plain), 2, farEdits},
		{"far-loss", over(lossy, plain), 2, largeFile("80 ms, 1 % loss: 8 MB to two copies", 8<<20)},
	}
}

// over returns programs whose source and copies each have a host, with a line between them.
func over(l line, programs []program) (all []program) {
	for _, p := range programs {
		all = append(all, program{p.name, p.needs, func(b *sandbox, count int) (_ *copies, err error) {
			if b.network, err = newNetwork(l, count+1); err != nil {
				return nil, err
			}
			c, err := p.open(b, count)
			if err == nil {
				c.sent = b.network.carried.Load
			}
			return c, err
		}})
	}
	return all
}

// largeFile measures one new file that does not compress.
func largeFile(row string, size int64) func(l *trial) error {
	return func(l *trial) error {
		corpus, err := l.corpora.file(fmt.Sprint("random-", size), "firmware.bin", func(out io.Writer) error {
			return gen.Binary(out, 15, l.size(size), false)
		})
		if err != nil {
			return err
		}
		if err := l.awaitReady(); err != nil {
			return err
		}
		return steps(l, row, corpus)
	}
}

// farEdits measures small edits on the leader and on a follower. A program without a leader
// edits its source for both rows.
func farEdits(l *trial) error {
	if err := l.awaitReady(); err != nil {
		return err
	}
	leader, follower, err := roles(l.nodes)
	if err != nil {
		return err
	}
	for i, author := range []int{leader, follower} {
		edits, err := l.smallEdits(author, 7, func() error { return nil })
		if err != nil {
			return err
		}
		took := median(edits, func(e editTimes) float64 { return e.arrived.Seconds() })
		row := "80 ms: one edit on " + []string{"the leader", "a follower"}[i]
		l.note(row, sample{Seconds: took, RoundTrips: took / l.network.roundTrip.Seconds()})
	}
	return l.equal()
}

// editTimes are measured from the end of a write.
type editTimes struct {
	arrived   time.Duration // until all other directories have the edit
	confirmed time.Duration // until the confirmation after that has returned
}

// smallEdits replaces the content of a file of 3 KB several times, and calls confirm after each
// arrival. Author 0 is the source, and the copies follow.
func (l *trial) smallEdits(author, count int, confirm func() error) (all []editTimes, err error) {
	dirs := append([]string{l.source}, l.roots...)
	dirs[0], dirs[author] = dirs[author], dirs[0]
	name := fmt.Sprintf("edited%d.xml", author)
	for i := range count {
		noise := make([]byte, 1500+i) // rsync would miss an edit of the same size and second
		if _, err := rand.Read(noise); err != nil {
			return nil, err
		}
		text := []byte("<api>" + hex.EncodeToString(noise) + "</api>")
		a := expect([]change{{name, int64(len(text))}}, dirs[1:])
		if err := os.WriteFile(filepath.Join(dirs[0], name), text, 0o644); err != nil {
			return nil, err
		}
		begun := time.Now()
		if l.sync != nil {
			if err := l.sync(len(l.roots)); err != nil {
				return nil, err
			}
		}
		if err := a.wait(l.ctx); err != nil {
			return nil, err
		}
		arrived := time.Since(begun)
		if err := confirm(); err != nil {
			return nil, err
		}
		all = append(all, editTimes{arrived, time.Since(begun)})
		if err := await.For(l.ctx, l.span(500*time.Millisecond)); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// awaitReady waits until the nodes of a cluster have finished their start.
func (l *trial) awaitReady() error {
	if l.settle == nil {
		return nil
	}
	if err := l.settle(); err != nil {
		return err
	}
	return await.For(l.ctx, l.span(3*time.Second))
}
