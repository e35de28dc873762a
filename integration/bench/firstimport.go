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

	"github.com/gatesync/gatesync/internal/base/await"
)

const (
	withLog = withWSO2 + ", with a log"

	wso2Definitions = wso2Server + "/synapse-configs/default/local-entries"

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
	dirs := []string{wso2APIs, wso2Definitions, "bin"}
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

// writePublishedAPI writes an API of 8 KB as the Publisher of version 3 does. Its file names its definition, whose name is random.
func writePublishedAPI(home string, number int) error {
	name, definition := fmt.Sprint("admin--a", number), fmt.Sprintf("%08x-0000-4000-8000-000000000001", number)
	_, body, _ := strings.Cut(string(apiDocument(number)), "\n")
	api := fmt.Sprintf("<api name=%q version=\"1\">\n<property name=\"apiUUID\" value=%q/>\n%s", name, definition, body)
	if err := os.WriteFile(filepath.Join(home, wso2APIs, name+"_v1.xml"), []byte(api), 0o644); err != nil {
		return err
	}

	entry := fmt.Appendf(nil, `<localEntry key=%q>{"openapi": "3.0.1"}</localEntry>`, definition)
	return os.WriteFile(filepath.Join(home, wso2Definitions, definition+".xml"), entry, 0o644)
}

// firstImport sets up a node whose gateway runs the APIs, and one whose gateway has none. It ends when `wait` does.
func firstImport(l *trial, apis int) error {
	for i := range apis {
		if err := writePublishedAPI(l.source, i); err != nil {
			return err
		}
	}

	homes := append([]string{l.source}, l.roots...)
	stop, err := startStandIns(l.ctx, pollPause, homes...)
	if err != nil {
		return errors.Join(err, stop())
	}

	err = l.time(fmt.Sprintf("first import of %d APIs", apis), func() error {
		nodes, err := newCluster(l.sandbox, l.command[0], homes, func(n *node) { n.wso2 = true })
		if err != nil {
			return err
		}
		return nodes[0].quiet("wait", "--timeout", "10m")
	})
	return errors.Join(err, stop())
}

// startStandIns starts a gateway in each home that has a folder for logs. The caller must call stop, also after an error.
func startStandIns(ctx context.Context, pause time.Duration, homes ...string) (stop func() error, err error) {
	ctx, cancel := context.WithCancel(ctx)
	var gateways errgroup.Group
	stop = func() error {
		cancel()
		return gateways.Wait()
	}

	for _, home := range homes {
		log, err := os.Create(filepath.Join(home, "repository/logs/wso2carbon.log"))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return stop, err
		}

		g := standIn{home: home, log: log, loaded: map[string]bool{}}
		if err := g.start(); err != nil {
			return stop, errors.Join(err, log.Close())
		}
		gateways.Go(func() error { return errors.Join(g.poll(ctx, pause), log.Close()) })
	}
	return stop, nil
}

// standIn logs the APIs of an installation and their definitions as API Manager does.
type standIn struct {
	home   string
	log    io.Writer
	loaded map[string]bool
}

func (g standIn) say(logger, message string) error {
	_, err := fmt.Fprintf(g.log, "TID: [-1234] [] [%s]  INFO {%s} - %s\n", time.Now().Format("2006-01-02 15:04:05,000"), logger, message)
	return err
}

// load logs each new file, and calls then after it with the deployer's word for its kind.
func (g standIn) load(then func(kind, name, path string) error) error {
	for _, folder := range []struct{ dir, tracked, kind string }{{wso2Definitions, "Local entry", "LocalEntry"}, {wso2APIs, "API", "API"}} {
		files, err := os.ReadDir(filepath.Join(g.home, folder.dir))
		if err != nil {
			return err
		}

		for _, f := range files {
			name, isArtifact := strings.CutSuffix(strings.Replace(f.Name(), "_v", ":v", 1), ".xml")
			if !isArtifact || g.loaded[name] {
				continue
			}
			g.loaded[name] = true
			if err := g.say("DependencyTracker", folder.tracked+" : "+name+" was added to the Synapse configuration successfully"); err != nil {
				return err
			}
			if err := then(folder.kind, name, filepath.Join(g.home, folder.dir, f.Name())); err != nil {
				return err
			}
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
	if err := g.load(func(_, _, _ string) error { return nil }); err != nil {
		return err
	}
	return g.say("StartupFinalizerServiceComponent", "WSO2 Carbon started in 1 sec")
}

// poll deploys the new files until ctx ends.
func (g standIn) poll(ctx context.Context, pause time.Duration) error {
	for await.For(ctx, pause) == nil {
		err := g.load(func(kind, name, path string) error {
			time.Sleep(deployTime)
			return g.say(kind+"Deployer", fmt.Sprintf("%s named '%s' has been deployed from file : %s", kind, name, path))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
