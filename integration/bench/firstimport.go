package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gatesync/gatesync/wait"
)

const (
	withLog = withWSO2 + ", with a log"

	// A stand-in for API Manager has these times.
	pollPause  = 15 * time.Second
	deployTime = time.Millisecond
)

// importScenario measures what following the gateways' logs adds to the first import of many APIs.
func importScenario(c corpora, binary, base string) scenario {
	programs := []program{importer(withWSO2, binary), importer(withLog, binary)}
	if base != "" {
		programs = append(programs, importer(withLog+baseSuffix, base))
	}
	return scenario{"import", programs, 1, func(l *trial) error { return firstImport(l, c.count(20_000)) }}
}

// importer only makes the directories, because the start of the nodes is a part of the work.
func importer(name, binary string) program {
	return program{name, nil, func(b *sandbox, count int) (*copies, error) {
		c, err := b.newCopies(count)
		if err != nil {
			return nil, err
		}

		c.command = []string{binary}
		for _, home := range append([]string{c.source}, c.roots...) {
			if err := installAPIManager(home, strings.HasPrefix(name, withLog)); err != nil {
				return nil, err
			}
		}
		return c, nil
	}}
}

func installAPIManager(home string, logs bool) error {
	dirs := []string{wso2APIs, "bin"}
	if logs {
		dirs = append(dirs, "repository/logs")
	}
	for _, dir := range dirs {
		if err := os.MkdirAll(filepath.Join(home, dir), 0o755); err != nil {
			return err
		}
	}
	return os.WriteFile(filepath.Join(home, "bin/version.txt"), []byte("WSO2 API Manager v3.1.0\n"), 0o644)
}

// firstImport sets up a node whose gateway runs the APIs, and one whose gateway has none. It ends when `wait` does.
func firstImport(l *trial, apis int) error {
	for i := range apis {
		if err := os.WriteFile(filepath.Join(l.source, wso2APIs, fmt.Sprint("a", i, ".xml")), apiDocument(i), 0o644); err != nil {
			return err
		}
	}

	ctx, stop := context.WithCancel(l.ctx)
	defer stop()
	var gateways errgroup.Group
	homes := append([]string{l.source}, l.roots...)
	for _, home := range homes {
		log, err := os.Create(filepath.Join(home, "repository/logs/wso2carbon.log"))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		defer log.Close()

		g := standIn{dir: filepath.Join(home, wso2APIs), log: log, loaded: map[string]bool{}}
		if err := g.start(); err != nil {
			return err
		}
		gateways.Go(func() error { return g.poll(ctx) })
	}

	err := l.time(fmt.Sprintf("first import of %d APIs", apis), func() error {
		nodes, err := newCluster(l.sandbox, l.command[0], homes, func(n *node) { n.wso2 = true })
		if err != nil {
			return err
		}
		return nodes[0].quiet("wait", "--timeout", "10m")
	})
	stop()
	return errors.Join(err, gateways.Wait())
}

// standIn logs the APIs of a directory as API Manager does.
type standIn struct {
	dir    string
	log    io.Writer
	loaded map[string]bool
}

func (g standIn) say(logger, message string) error {
	_, err := fmt.Fprintf(g.log, "TID: [-1234] [] [%s]  INFO {%s} - %s\n", time.Now().Format("2006-01-02 15:04:05,000"), logger, message)
	return err
}

// load logs each new file, and calls then after it.
func (g standIn) load(then func(name string) error) error {
	files, err := os.ReadDir(g.dir)
	if err != nil {
		return err
	}
	for _, f := range files {
		name, isAPI := strings.CutSuffix(f.Name(), ".xml")
		if !isAPI || g.loaded[name] {
			continue
		}
		g.loaded[name] = true
		if err := g.say("DependencyTracker", "API : "+name+" was added to the Synapse configuration successfully"); err != nil {
			return err
		}
		if err := then(name); err != nil {
			return err
		}
	}
	return nil
}

func (g standIn) start() error {
	if err := g.say("CarbonCoreActivator", "Starting WSO2 Carbon..."); err != nil {
		return err
	}
	if err := g.say("DependencyTracker", "Sequence : main was added to the Synapse configuration successfully"); err != nil {
		return err
	}
	if err := g.load(func(string) error { return nil }); err != nil {
		return err
	}
	return g.say("StartupFinalizerServiceComponent", "WSO2 Carbon started in 1 sec")
}

// poll deploys the new files until ctx ends.
func (g standIn) poll(ctx context.Context) error {
	for wait.For(ctx, pollPause) == nil {
		err := g.load(func(name string) error {
			time.Sleep(deployTime)
			return g.say("APIDeployer", fmt.Sprintf("API named '%s' has been deployed from file : %s/%[1]s.xml", name, g.dir))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
