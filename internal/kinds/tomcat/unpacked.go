package tomcat

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/host/vfs"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// This file tells which folders Tomcat fills from a WAR that does not lie beside them. Nothing in the tree shows that in time,
// because Tomcat writes its tracker last.

var _ kind.Unpacking = Gateway{}

// UnpackedFolders implements kind.Unpacking.
func (Gateway) UnpackedFolders(m system.Machine, paths []string) func(manifest.Path) bool {
	dir, _ := lists.Find(paths, filepath.IsAbs)
	base := vfs.NewGate(filepath.Dir(dir))
	settings := &recentSettings{find: func(earlier installation) installation { return findAppBase(m, paths, earlier) }}

	// It reads the descriptor at each call, because Tomcat may begin to unpack right after that has been written.
	// While Tomcat's files hang, it reports false, and Tomcat cannot deploy either.
	return func(dir manifest.Path) bool {
		fills, _ := vfs.Pass(base, "read", func() (bool, error) { return settings.present().unpacksOtherWAR(dir), nil }, nil)
		return fills
	}
}

// InnerBases implements kind.Unpacking. Each file's name is held against the result, so that is kept for a second.
func (Gateway) InnerBases(m system.Machine, paths []string) func() []manifest.Path {
	dir, _ := lists.Find(paths, filepath.IsAbs)
	base := vfs.NewGate(filepath.Dir(dir))
	settings := &recentSettings{find: func(earlier installation) installation { return findAppBase(m, paths, earlier) }}
	read := func() ([]manifest.Path, error) { return settings.present().innerBases(), nil }

	var (
		mu     sync.Mutex
		known  []manifest.Path
		readAt time.Time
	)
	return func() []manifest.Path {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(readAt) < time.Second {
			return known
		}

		if found, err := vfs.Pass(base, "read", read, nil); err == nil {
			known = found
		}
		readAt = time.Now()
		return known
	}
}

// innerBases returns the appBase of each Host that has it below the top of the tree.
func (in installation) innerBases() (bases []manifest.Path) {
	for _, d := range in.eachHost() {
		below, isBelow := system.Below(realpath.Of(in.appBase()), realpath.Of(d.appBase()))
		if isBelow && below != "." {
			bases = append(bases, manifest.Path(below))
		}
	}
	return bases
}

// recentSettings keeps the settings of a Tomcat until server.xml changes. Safe for concurrent use.
type recentSettings struct {
	find func(earlier installation) installation

	mu      sync.Mutex
	tomcat  installation
	foundAt time.Time
	changed time.Time // of server.xml at that time
}

func (u *recentSettings) present() installation {
	u.mu.Lock()
	defer u.mu.Unlock()

	maxAge := settingsInterval
	if u.tomcat.err != nil {
		maxAge = time.Second
	}
	if time.Since(u.foundAt) >= maxAge || !u.tomcat.settingsTime().Equal(u.changed) {
		u.tomcat = u.find(u.tomcat)
		u.foundAt, u.changed = time.Now(), u.tomcat.settingsTime()
	}
	return u.tomcat
}

// settingsTime returns when server.xml was last written, or zero.
func (in installation) settingsTime() time.Time {
	info, err := os.Stat(serverXMLOf(in.base, in.launch))
	if in.base == "" || err != nil {
		return time.Time{}
	}
	return info.ModTime()
}
