package setup

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
)

// Kinds returns the kinds of gateway that --gateway knows.
func Kinds() []string { return []string{"wso2", "nginx", "haproxy", "tomcat"} }

// IsKind reports whether --gateway knows a kind of gateway.
func IsKind(kind string) bool { return slices.Contains(Kinds(), kind) }

// HasHooks reports whether a tree has a hook that checks, reloads or watches a gateway.
func HasHooks(t config.Tree) bool {
	return cmp.Or(t.Hooks.Check, t.Hooks.Apply, t.Hooks.Health, t.Hooks.SharedWith) != ""
}

// KindOf returns the kind of gateway for which a tree has hooks, or "".
func KindOf(t config.Tree) string {
	if HasHooks(t) && t.Hooks.SharedWith == "" && IsKind(t.Preset) {
		return t.Preset
	}
	return ""
}

// installDirs returns the directories in which a gateway with a tree at path may be installed. "" is the usual place.
func installDirs(kind, path string) []string {
	switch kind {
	case "wso2":
		for _, dir := range []string{wso2ServerDir, wso2TenantsDir, wso2RegistryDir} {
			if home, ok := strings.CutSuffix(path, "/"+dir); ok {
				return []string{home}
			}
		}
		return []string{""}
	case "tomcat":
		return []string{filepath.Dir(path), "", "/usr/share/tomcat"} // Red Hat's links its webapps to another place
	}
	return []string{path, filepath.Dir(path), ""}
}

// locate returns the first of dirs in which a gateway with a tree at path is installed, and its plan.
func (m Machine) locate(ctx context.Context, kind, path string, dirs []string, o Options) (Request, Plan, error) {
	var first error
	for _, dir := range dirs {
		r := Request{Kind: kind, Dir: dir}
		p, err := m.Find(ctx, r, o)
		if p = p.WithOptional([]config.Tree{{Path: path}}); err == nil && indexOfPath(p.Trees, path) >= 0 {
			return r, p, nil
		}
		first = cmp.Or(first, err, fmt.Errorf("the %s of this machine does not read %s", kind, path))
	}
	return Request{}, Plan{}, first
}

// Equip returns a plan with one tree: t with the settings for the gateway of this machine that reads it.
// Another member has named the kind and the path, so no program is taken from near that path.
func (m Machine) Equip(ctx context.Context, kind string, t config.Tree, o Options) (Plan, error) {
	dirs := slices.DeleteFunc(installDirs(kind, t.Path), func(dir string) bool {
		return dir != "" && exists(filepath.Join(dir, "sbin"))
	})
	if len(dirs) == 0 {
		dirs = []string{""}
	}
	_, p, err := m.locate(ctx, kind, t.Path, dirs, o)
	if err != nil {
		return p, err
	}
	found := p.Trees[indexOfPath(p.Trees, t.Path)]
	found.Name, found.Path = t.Name, t.Path
	p.Trees = []config.Tree{found}
	return p, nil
}

// GatewayOf returns the value of --gateway that finds a tree on this machine, and its plan.
func (m Machine) GatewayOf(ctx context.Context, t config.Tree) (string, Plan, error) {
	r, p, err := m.locate(ctx, t.Preset, t.Path, installDirs(t.Preset, t.Path), Options{DryRun: true})
	return strings.TrimSuffix(r.Kind+"="+r.Dir, "="), p, err
}

// JoinFlags returns the flags that give an equal machine these trees. complete is set if it also gets hooks for all that have some.
func (m Machine) JoinFlags(ctx context.Context, trees []config.Tree) (flags [][2]string, complete bool) {
	var gateways [][2]string
	health, complete := "", true
	for _, t := range trees {
		var found config.Tree
		if KindOf(t) != "" {
			if gateway, p, err := m.GatewayOf(ctx, t); err == nil {
				found = p.Trees[indexOfPath(p.Trees, t.Path)]
				gateways = lists.AppendNew(gateways, [2]string{"--gateway", gateway})
				if t.Hooks.Health != found.Hooks.Health && isPortableHealth(t.Hooks.Health) {
					health = t.Hooks.Health
				}
			}
		}
		complete = complete && (found.Name != "" || t.Hooks == config.Hooks{SharedWith: t.Hooks.SharedWith})
		if found.Name != t.Name {
			tree := t.Name + "=" + t.Path + ",preset=" + cmp.Or(t.Preset, "plain")
			if t.Hooks.SharedWith != "" {
				tree += ",shared_with=" + t.Hooks.SharedWith
			}
			flags = append(flags, [2]string{"--tree", tree})
		}
	}
	if health != "" && len(gateways) == 1 {
		gateways = append(gateways, [2]string{"--health", health})
	}
	return append(gateways, flags...), complete
}

// isPortableHealth reports whether an operator may have chosen a health hook, and it does not name this machine.
func isPortableHealth(health string) bool {
	if !config.IsURL(health) {
		return health != "" && !strings.Contains(health, " probe ")
	}
	u, err := url.Parse(health)
	return err == nil && (u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback())
}
