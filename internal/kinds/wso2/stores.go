package wso2

import (
	"bytes"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/wso2/deployer"
	"github.com/gatesync/gatesync/internal/kinds/wso2/provides"
	"github.com/gatesync/gatesync/internal/kinds/wso2/realms"
	"github.com/gatesync/gatesync/manifest"
)

// This file carries out what package realms decides about the user stores of tenants.

// noteLoadedStores keeps the tenants of which some entries report a loaded store, until the next look.
func (f *follower) noteLoadedStores(entries []deployer.Entry) {
	for _, e := range entries {
		if e.Event == deployer.Deployed && e.Kind == deployer.UserStores {
			f.loadedStores = lists.AppendNew(f.loadedStores, e.Tenant)
		}
	}
}

// withRealms touches the stores that are due, and adds to a report what this gateway may still have in its cache.
func (f *follower) withRealms(r artifact.Report) artifact.Report {
	loaded := f.loadedStores
	f.loadedStores = nil
	if !f.settings.product.CachesStores || f.layout.HasSuperTenant() || f.tree.Others == nil {
		return r
	}

	facts := realms.Facts{
		Now: f.facts.Now, Self: f.tree.Self, Commits: f.facts.Commits, Others: f.tree.Others(), Store: f.storeOf,
		Stopped: f.isStopped(), Started: f.log.process.Started, PollTime: f.settings.timers.Poll + echoMargin, Loaded: loaded,
		Informs: f.log.err == nil && !f.log.parser.Up.IsZero(), IsDisabled: f.isDisabledStore,
	}
	wasBusy := f.realms.IsBusy()
	for _, store := range f.realms.Step(facts) {
		f.touchStore(store)
	}

	if wasBusy || f.realms.IsBusy() {
		f.unsaved = true
	}
	if len(facts.Commits) > 0 { // no later look gets them again
		f.save()
	}
	f.realms.AddTo(&r, facts)
	return r
}

// isDisabledStore implements realms.Facts.IsDisabled.
func (f *follower) isDisabledStore(content manifest.Digest) (isDisabled, isKnown bool) {
	var store struct {
		Properties []struct {
			Name  string `xml:"name,attr"`
			Value string `xml:",chardata"`
		} `xml:"Property"`
	}
	if provides.NewDecoder(bytes.NewReader(f.stored(content.String()))).Decode(&store) != nil {
		return false, false
	}

	for _, property := range store.Properties {
		if property.Name == "Disabled" {
			isDisabled = strings.EqualFold(strings.TrimSpace(property.Value), "true")
		}
	}
	return isDisabled, true
}

// storeOf implements realms.Facts.Store.
func (f *follower) storeOf(tenant string) (store manifest.Path) {
	if f.facts.View.Manifest == nil {
		return ""
	}
	f.facts.View.Manifest.Under(manifest.Path(tenant).Join(deployer.UserStores), func(p manifest.Path, n manifest.Node) bool {
		if realms.TenantOf(p) != "" && n.Entry.Kind == manifest.File && !f.tree.Ignore.Match(p, false) {
			store = p
		}
		return store == ""
	})
	return store
}

func (f *follower) touchStore(p manifest.Path) {
	err := f.tree.Use(func(root vfs.FS) error {
		st, err := root.Lstat(p)
		if err != nil {
			return err
		}
		return f.mount.Do("touch", func() error { return offer(root, p, deployer.Version{Inode: st.Ino, MTime: st.MTime}) })
	})
	if err != nil {
		f.tree.Logger.Warn("cannot touch a user store, so other nodes may keep the tenant's earlier stores", "path", p, "err", err)
		f.realms.TouchFailed(p)
		return
	}
	f.tree.Logger.Info("a user store has got a new modification time, so that all nodes read the tenant's stores again", "path", p)
}

// longestStart is how long a gateway counts as starting at most.
const longestStart = 10 * time.Minute

// isStarting reports whether the gateway's process has begun, and has not said yet that it serves.
func (f *follower) isStarting() bool {
	process, parser := f.log.process, &f.log.parser
	began := parser.Began
	if process.alive {
		began = lists.Latest(began, process.Started)
	}

	isRecent := began.After(parser.Up) && f.facts.Now.Sub(began).Abs() < longestStart
	return f.log.err == nil && isRecent && !process.hasEnded(parser.Halted) && parser.Halted.Before(began)
}

// logsBeginning reports whether the log has the first line of a start, and not the last. A process starts only once,
// so a client has written such a line if the living process has said that it serves.
func (f *follower) logsBeginning() bool {
	process, parser := f.log.process, &f.log.parser
	isImitated := process.alive && parser.Up.After(process.Started)
	return parser.Began.After(parser.Up) && !isImitated
}
