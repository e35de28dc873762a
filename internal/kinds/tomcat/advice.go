package tomcat

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/system"
)

// Advise names the harmful settings of each Host whose appBase is the tree.
func (g Gateway) Advise(ctx context.Context, m system.Machine, t config.Tree) []kind.Advice {
	for _, dir := range g.InstallDirs(t.Path) {
		base, _, err := findBase(ctx, m, dir)
		if err != nil {
			continue
		}

		conf, err := parse([]byte(system.ContentOf(filepath.Join(base, "conf", "server.xml"))), propertiesOf(base))
		if err != nil {
			continue
		}
		if advice := adviceAbout(t.Path, conf.hosts, base); advice != nil {
			return advice
		}
	}
	return nil
}

// adviceAbout returns the advice about the hosts that deploy from a tree. Tomcat looks for old versions only while it deploys by itself.
func adviceAbout(tree string, hosts []virtualHost, base string) []kind.Advice {
	deletesWARs := func(host virtualHost) bool {
		hasTree := system.Resolved(system.Absolute(base, host.AppBase)) == system.Resolved(tree)
		return hasTree && strings.EqualFold(host.UndeployOld, "true") && !strings.EqualFold(host.AutoDeploy, "false")
	}
	if !slices.ContainsFunc(hosts, deletesWARs) {
		return nil
	}

	file := filepath.Join(base, "conf", "server.xml")
	return []kind.Advice{{
		What: "with undeployOldVersions, the first Tomcat without a session of an old version deletes that WAR; " +
			"the deletion reaches the others, and ends their sessions",
		Remedy: `set undeployOldVersions="false" on the Host in ` + file + " on all machines, restart Tomcat, " +
			"and delete an old WAR yourself when no Tomcat has a session of it",
		Harms: true,
	}}
}
