package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/internal/testbed/gen"
)

// writes measures single writes, if the program watches for them, and many at once.
func writes(l *trial) error {
	if l.bring == nil {
		text := gen.Config(gen.Params{Seed: 5, MinConfig: 6000, MaxConfig: 6000}, 2).Data
		if err := singleWrites(l, "one write on two copies", "api/edited.xml", text); err != nil {
			return err
		}
	}
	return manyWrites(l)
}

// singleWrites measures each write from its close until the last copy has it.
func singleWrites(l *trial, row, file string, text []byte) error {
	const most, least = 200, 5
	if err := os.MkdirAll(filepath.Join(l.source, filepath.Dir(file)), 0o755); err != nil {
		return err
	}
	var took []float64
	var processor time.Duration
	start := time.Now()
	for len(took) < most && (len(took) < least || time.Since(start) < l.span(8*time.Second)) {
		text = append(text, '\n') // programs that compare size and second would miss it otherwise
		a := expect([]change{{file, int64(len(text))}}, l.roots)
		if err := os.WriteFile(filepath.Join(l.source, file), text, 0o644); err != nil {
			return err
		}
		begun := time.Now()
		if err := a.wait(l.ctx); err != nil {
			return err
		}
		if processor == 0 { // the directory was new, too
			processor = l.processor()
		} else {
			took = append(took, time.Since(begun).Seconds())
		}
		time.Sleep(20 * time.Millisecond) // a person does not write in step with a program
	}
	slices.Sort(took)
	l.note(row+": median", sample{Seconds: took[len(took)/2], Processor: (l.processor() - processor).Seconds() / float64(len(took))})
	if len(took) >= 50 {
		l.note(row+": 99 of 100", sample{Seconds: took[len(took)*99/100]})
	}
	return nil
}

func manyWrites(l *trial) error {
	files := slices.Collect(gen.Tree(gen.Params{Seed: 6, Configs: 500, MinConfig: 6000, MaxConfig: 6000}))
	var changes []change
	for _, f := range files {
		changes = append(changes, change{f.Path, int64(len(f.Data))})
	}
	err := l.replicate("500 files at once on two copies", changes, len(l.roots), func() error {
		_, _, err := gen.WriteTo(l.source, slices.Values(files))
		return err
	})
	if err != nil {
		return err
	}
	return l.equal()
}

// replicatedLog is a log on three nodes that can be written to.
type replicatedLog struct {
	name  string
	needs []string
	open  func(b *sandbox) (clients, error)
}

// clients returns the i-th client of a log, which has a key or a path of its own.
type clients func(i int) write

// write returns when a majority has the content on disk.
type write func(content []byte) error

// ordered measures writes of 256 bytes.
func ordered(logs []replicatedLog) scenario {
	s := scenario{name: "ordered"}
	for _, log := range logs {
		s.programs = append(s.programs, program{log.name, log.needs, func(b *sandbox, _ int) (*copies, error) {
			clients, err := log.open(b)
			return &copies{clients: clients}, err
		}})
	}
	s.live = func(l *trial) error {
		for i, count := range []int{1, 64} {
			processor, begun := l.processor(), time.Now()
			took, err := runClients(l.clients, count, l.span(3*time.Second))
			if err != nil {
				return err
			}
			processor, span := l.processor()-processor, time.Since(begun)
			slices.Sort(took)
			row := []string{"ordered writes of 256 bytes", "the same from 64 clients"}[i]
			l.note(row, sample{Seconds: took[len(took)/2], Rate: float64(len(took)) / span.Seconds(), Processor: processor.Seconds() / float64(len(took))})
		}
		return nil
	}
	return s
}

// runClients lets clients write as fast as they can, and returns how long each write took.
func runClients(clients clients, count int, span time.Duration) (took []float64, err error) {
	var mu sync.Mutex
	var all errgroup.Group
	end := time.Now().Add(span)
	for i := range count {
		all.Go(func() error {
			put := clients(count + i) // not those of an earlier crowd
			var mine []float64
			for n := 0; n == 0 || time.Now().Before(end); n++ {
				content, begun := fmt.Appendf(nil, "%08d%0248d", count+i, n), time.Now() // no node has it yet
				if err := put(content); err != nil {
					return err
				}
				mine = append(mine, time.Since(begun).Seconds())
			}
			mu.Lock()
			defer mu.Unlock()
			took = append(took, mine...)
			return nil
		})
	}
	err = all.Wait()
	return took, err
}
