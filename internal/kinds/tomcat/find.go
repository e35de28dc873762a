package tomcat

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// Gateway is Tomcat as a kind.Polling.
type Gateway struct{}

var _ kind.Polling = Gateway{}

// Name returns "tomcat".
func (Gateway) Name() string { return "tomcat" }

// Traits implements kind.Gateway.
func (Gateway) Traits() kind.Traits {
	return kind.Traits{
		Title: "Tomcat", Archives: reloadPatterns(), Interrupted: []string{".war"},
		// For this released kind, the copy in package manifest counts. A new kind needs only this one.
		Preset: &manifest.KindPreset{Ignores: append(manifest.EditorFiles(), stockPatterns()...), UnpacksWARs: true},
	}
}

// InstallDirs returns the directory above the tree, the usual place, and that of Red Hat, whose webapps is a link.
func (Gateway) InstallDirs(tree string) []string {
	return []string{filepath.Dir(tree), "", "/usr/share/tomcat"}
}

// deployDelay is Tomcat's time between two scans of the appBase, and a margin.
const deployDelay = 15 * time.Second

const markerWarning = `Tomcat would deploy the directory .gatesync as an application: set deployIgnore="\.gatesync" on the Host in %s`

// facts describe an installed Tomcat.
type facts struct {
	base, appBase string
	conf          serverConf
	owner         string
	endpoints     []kind.Endpoint
	isAssumed     bool // a dry run may not read the settings
}

// findBase returns the CATALINA_BASE in dir, or the usual one, and its unit.
func findBase(ctx context.Context, m system.Machine, dir string) (base string, unit system.Unit, err error) {
	var active, stopped []string
	units := map[string]system.Unit{}
	for _, name := range []string{"tomcat11", "tomcat10", "tomcat9", "tomcat"} {
		u := m.Unit(ctx, name)
		base := cmp.Or(u.Env["CATALINA_BASE"], u.Env["CATALINA_HOME"])
		units[system.Resolved(base)] = u
		if u.Active {
			active = append(active, base)
		} else {
			stopped = append(stopped, base)
		}
	}
	bases := []string{dir}
	if dir == "" {
		bases = slices.Concat([]string{m.Getenv("CATALINA_BASE"), m.Getenv("CATALINA_HOME")}, active, stopped, usualBases())
	}
	for _, base := range bases {
		_, err := os.Stat(filepath.Join(base, "conf", "server.xml"))
		if filepath.IsAbs(base) && (err == nil || errors.Is(err, fs.ErrPermission)) {
			return base, units[system.Resolved(base)], nil
		}
	}
	const hint = "name its CATALINA_BASE, like --gateway tomcat=/opt/tomcat"
	if dir != "" {
		return "", system.Unit{}, fmt.Errorf("%s has no conf/server.xml: %s", dir, hint)
	}
	return "", system.Unit{}, errors.New("no Tomcat was found: install it, or " + hint)
}

// Find plans for the Tomcat whose CATALINA_BASE is dir, or for the usual one.
func (Gateway) Find(ctx context.Context, m system.Machine, dir string, o kind.Options) (kind.Plan, error) {
	base, unit, err := findBase(ctx, m, dir)
	if err != nil {
		return kind.Plan{}, err
	}
	started, runs := launchOf(m, base)
	if !runs {
		started = plannedLaunch(base, unit)
	}
	file := serverXMLOf(base, started)
	serverXML, err := os.ReadFile(file)
	assumed := o.DryRun && errors.Is(err, fs.ErrPermission)
	if assumed {
		serverXML = []byte(`<Server><Service><Connector port="8080"/><Engine><Host deployIgnore=".*"/></Engine></Service></Server>`)
	} else if err != nil {
		return kind.Plan{}, err
	}
	f := facts{base: base, isAssumed: assumed}
	if f.conf, err = parseWithEntities(file, serverXML, variablesOf(base, started)); err != nil {
		return kind.Plan{}, fmt.Errorf("%s: %w", file, err)
	}
	f.appBase = system.Resolved(system.Absolute(base, f.conf.host.AppBase))
	if strings.HasPrefix(system.Resolved(base)+"/", strings.TrimSuffix(f.appBase, "/")+"/") {
		return kind.Plan{}, fmt.Errorf("%s: the appBase %q is the directory %s, which has Tomcat's own settings and logs: "+
			`set appBase="webapps" on the Host, or name the directory of your applications with --tree in place of --gateway`,
			file, f.conf.host.AppBase, f.appBase)
	}
	if filepath.Dir(f.appBase) == system.Resolved(base) { // base may be a link that an upgrade switches
		f.appBase = filepath.Join(base, filepath.Base(f.appBase))
	}
	f.owner, f.endpoints = cmp.Or(system.OwnerOf(f.appBase), unit.User, system.OwnerOf(base)), kind.Endpoints(ctx, f.conf.urls, o)
	p := plan(f, o)
	if o.Poll > 0 {
		if p.Tuning, err = f.tuning(file, serverXML, o.Poll, unit.Name); err != nil {
			return kind.Plan{}, err
		}
		if !p.Tuning.Poll.IsShort() && changes(p.Tuning, ignoreAttribute) {
			p.Warn(markerWarning, file)
		}
	}
	if assumed {
		p.Note("this user may not read %s, so Tomcat's defaults are shown", file)
	} else if system.Exists(f.appBase) {
		p.WarnOfCheck(ProbeWARs(f.appBase))
		tomcat := newInstallation(base, started, f.conf, f.conf.host)
		for _, advice := range append(tomcat.adviceAboutUnreadSettings(), tomcat.adviceAboutLog(f.appBase)...) {
			if advice.Harms {
				p.Warn("%s: %s", advice.What, advice.Remedy)
			}
		}
	}
	return p, nil
}

func plan(f facts, o kind.Options) kind.Plan {
	p := kind.Plan{Kind: Gateway{}.Name(), Dir: f.base}
	file := filepath.Join(f.base, "conf", "server.xml")
	health := cmp.Or(o.Health, f.conf.ajpHook(o.Program))
	if health == "" {
		health = p.HealthHook(f.endpoints, o)
	}
	p.Trees = []config.Tree{{
		Name: "webapps", Path: f.appBase, Preset: p.Kind, Owner: o.Owner(f.owner),
		Hooks: config.Hooks{
			Check:  kind.Command(o.Program, "probe", Gateway{}.Probe().Name, config.CopyDir),
			Health: health, HealthAfter: config.Duration(deployDelay),
		},
	}}
	if strings.EqualFold(f.conf.host.AutoDeploy, "false") {
		p.Warn(`Tomcat deploys no change until it is restarted: set autoDeploy="true" on the Host in %s`, file)
	} else {
		p.Note("there is no apply hook, because Tomcat deploys changed files itself")
	}
	ignored, err := regexp.MatchString("^(?:"+f.conf.host.DeployIgnore+")$", string(manifest.MarkerDir))
	if isShort := o.Poll > 0 && o.Poll < stockPoll; err == nil && !ignored && !isShort { // a short poll sets it
		p.Warn(markerWarning, file)
	}
	for _, advice := range adviceAbout(p.Trees[0].Path, f.conf.allHosts(), f.base) {
		p.Warn("%s: %s", advice.What, advice.Remedy)
	}
	for _, advice := range adviceAboutNamesakes(p.Trees[0]) {
		p.Warn("%s: unless you have done so, run `%s`", advice.What, advice.Command)
	}
	if f.conf.hasOtherHosts {
		p.Note("only the appBase of the Host %s is replicated; add those of other hosts with --tree", f.conf.host.Name)
	}
	return p
}
