package tomcat

import (
	"context"
	"path/filepath"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/system"
)

// Advise names the harmful settings of the Host whose appBase is the tree.
func (g Gateway) Advise(ctx context.Context, m system.Machine, t config.Tree) []kind.Advice {
	for _, dir := range g.InstallDirs(t.Path) {
		base, _, err := findBase(ctx, m, dir)
		if err != nil {
			continue
		}

		file := filepath.Join(base, "conf", "server.xml")
		conf, err := parse([]byte(system.ContentOf(file)), propertiesOf(base))
		if err == nil && system.Resolved(system.Absolute(base, conf.host.AppBase)) == system.Resolved(t.Path) {
			return adviceAbout(conf.host, file)
		}
	}
	return nil
}

// adviceAbout returns the advice about a Host in a file. Tomcat looks for old versions only while it deploys by itself.
func adviceAbout(host virtualHost, file string) []kind.Advice {
	if !strings.EqualFold(host.UndeployOld, "true") || strings.EqualFold(host.AutoDeploy, "false") {
		return nil
	}
	return []kind.Advice{{
		What: "with undeployOldVersions, the first Tomcat without a session of an old version deletes that WAR; " +
			"the deletion reaches the others, and ends their sessions",
		Remedy: `set undeployOldVersions="false" on the Host in ` + file + " on all machines, restart Tomcat, " +
			"and delete an old WAR yourself when no Tomcat has a session of it",
		Harms: true,
	}}
}
