package tomcat

import (
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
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
