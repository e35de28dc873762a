package node

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/node/offline"
	"github.com/gatesync/gatesync/node/opener"
)

// The daemon does not use the Opener, which is there for other programs.
func TestAnOpenerRunsTreesAndChangesThem(t *testing.T) {
	t.Parallel()
	g := newGateway(t, "gw1")
	_, made := offline.Init(t.Context(), g.cfg)
	n, err := Open(g.cfg, Options{Visit: true})
	if err := errors.Join(made, err); err != nil {
		t.Fatal(err)
	}
	s := newStages(n.logger, patience)
	defer func() {
		if err := errors.Join(s.stop(), n.router.Close()); err != nil {
			t.Error(err)
		}
	}()
	n.storage.start(s)
	n.membership.start(s)
	o := &opener.Opener{
		Config: g.cfg, File: n.file, Record: n.record, Ahead: n.ahead, Guard: n.apart, Log: n.log, Members: n.members,
		Counted: n.counted, Blobs: n.blobs, Carrier: n.carrier, Trees: n.trees, Logger: n.logger,
	}
	defer o.Hurry()
	if err := o.Start(s.runTree); err != nil {
		t.Fatal(err)
	}
	s.runTree("added", o.Run)
	g.write("a.xml", "1")
	if _, err := n.trees.WaitApplied(t.Context(), 1); err != nil {
		t.Fatal(err)
	}
	g.cfg.Trees = []config.Tree{{Name: "server", Path: filepath.Join(t.TempDir(), "other")}}
	eventually(t, func() error { return o.Apply(t.Context(), g.cfg) })
	waitForFile(t, "a.xml", "1", g)
}
