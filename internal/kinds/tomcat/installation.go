package tomcat

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/manifest"
)

// This file finds the Tomcat that deploys from a tree, and reads its settings.

// usualBases returns where packages and archives put Tomcat.
func usualBases() []string {
	return []string{"/var/lib/tomcat11", "/var/lib/tomcat10", "/var/lib/tomcat9", "/usr/share/tomcat", "/opt/tomcat", "/usr/local/tomcat"}
}

// installation is the Tomcat of a tree.
type installation struct {
	base   string // its CATALINA_BASE, or "" if that is unknown
	launch launch
	logs   logPlaces
	// err says why its settings are unknown. The further fields are zero then.
	err  error
	conf serverConf
	host virtualHost // whose appBase the tree is
	// otherTree is set instead if the tree is no appBase. Only an indirectError has such an installation.
	otherTree string
	// hasNewerSettings is set if server.xml is known to have changed since the start of the Tomcat that runs.
	hasNewerSettings bool
}

var errNoTomcat = errors.New("no conf/server.xml was found that has the tree as an appBase")

// indirectError says that the tree is no appBase, and that Tomcat reads files of it for a context.
type indirectError struct {
	by     declaration
	reader installation
}

func (e indirectError) Error() string {
	return fmt.Sprintf("Tomcat reads the tree through %s, and not as an appBase", e.by)
}

// findInstallation returns the Tomcat of a tree that has some paths. earlier is what an earlier call has found, or zero.
// The tree may be the target of a link, or lie outside of the base.
func findInstallation(m system.Machine, paths []string, earlier installation) installation {
	found := findAppBase(m, paths, earlier)
	if !errors.Is(found.err, errNoTomcat) {
		return found
	}

	bases := slices.Concat([]string{earlier.base}, lists.Map(paths, filepath.Dir), runningBases(m), usualBases())
	for _, base := range lists.Filter(bases, filepath.IsAbs) {
		if reader, ok := earlier.indirectReader(m, base, lists.Filter(paths, filepath.IsAbs)); ok {
			return reader
		}
	}
	return found
}

// indirectReader returns the Tomcat of a base if the docBase of one of its contexts lies in a tree, or has the tree below it.
func (in installation) indirectReader(m system.Machine, base string, paths []string) (installation, bool) {
	if !system.Exists(filepath.Join(base, "conf")) {
		return installation{}, false
	}
	l := in.nextLaunch(m, base)
	conf, err := readServerConf(base, l)
	if err != nil {
		return installation{}, false
	}

	tomcat := newInstallation(base, l, conf, conf.host)
	contexts := tomcat.contexts()
	for _, tree := range lists.Map(paths, realpath.Of) {
		c, readsTree := lists.Find(contexts, func(c webContext) bool {
			return len(entriesOnWay(tree, c.source)) > 0 || system.IsBelow(realpath.Of(c.source), tree)
		})
		if readsTree {
			tomcat.otherTree = tree
			return installation{base: base, launch: l, logs: tomcat.logs, err: indirectError{c.declaration, tomcat}}, true
		}
	}
	return installation{}, false
}

// reader returns the Tomcat whose contexts may read the tree, also if that is no appBase.
func (in installation) reader() installation {
	if indirect, isIndirect := errors.AsType[indirectError](in.err); isIndirect {
		return indirect.reader
	}
	return in
}

// treeDir returns the directory of the tree.
func (in installation) treeDir() string { return cmp.Or(in.otherTree, in.appBase()) }

// findAppBase is findInstallation for a tree that is the appBase of a Host.
func findAppBase(m system.Machine, paths []string, earlier installation) installation {
	paths = lists.Filter(paths, filepath.IsAbs)
	above := lists.Map(paths, filepath.Dir)
	if found, ok := earlier.firstWithTree(m, slices.Concat(above, []string{earlier.base}), paths); ok {
		return found
	}
	if found, ok := earlier.firstWithTree(m, slices.Concat(runningBases(m), usualBases()), paths); ok {
		return found
	}

	// The log may be there without the settings, as in a container that has only these two folders.
	base, _ := lists.Find(above, func(dir string) bool { return system.Exists(filepath.Join(dir, "logs")) })
	if base == "" {
		return installation{err: errNoTomcat}
	}
	l := earlier.nextLaunch(m, base)
	_, err := readServerConf(base, l)
	return installation{base: base, launch: l, logs: logPlacesOf(base, l, "Catalina", "localhost"), err: cmp.Or(err, errNoTomcat)}
}

func (in installation) firstWithTree(m system.Machine, bases, paths []string) (installation, bool) {
	for _, base := range lists.Filter(bases, filepath.IsAbs) {
		if !system.Exists(filepath.Join(base, "conf")) {
			continue
		}
		l := in.nextLaunch(m, base)
		conf, err := readServerConf(base, l)
		if err != nil {
			continue
		}

		hasTree := func(h virtualHost) bool { return isOneOf(system.Absolute(base, h.AppBase), paths) }
		for _, s := range conf.services {
			if host, ok := lists.Find(slices.Concat([]virtualHost{s.host}, s.hosts), hasTree); ok {
				conf.service = s
				return newInstallation(base, l, conf, host), true
			}
		}
	}
	return installation{}, false
}

func newInstallation(base string, l launch, conf serverConf, host virtualHost) installation {
	logs := logPlacesOf(base, l, conf.engine, cmp.Or(host.Name, "localhost"))
	return installation{base: base, launch: l, logs: logs, conf: conf, host: host, hasNewerSettings: l.predates(serverXMLOf(base, l))}
}

// nextLaunch returns how the Tomcat of a base is started. While it is stopped, its last process still counts.
func (in installation) nextLaunch(m system.Machine, base string) launch {
	if l, runs := launchOf(m, base); runs {
		return l
	}
	if in.base == base && in.launch.wasSeen {
		last := in.launch
		last.since = time.Time{} // the next process reads the settings anew
		return last
	}
	return plannedLaunch(base, system.Unit{})
}

// serverXMLOf returns the path of the main settings.
func serverXMLOf(base string, l launch) string {
	named := append([]string{"conf/server.xml"}, system.OptionValues(l.Args, "-config")...)
	return system.Absolute(base, named[len(named)-1])
}

func readServerConf(base string, l launch) (serverConf, error) {
	file := serverXMLOf(base, l)
	content, err := os.ReadFile(file)
	if err != nil {
		return serverConf{}, err
	}

	conf, err := parseWithEntities(file, content, variablesOf(base, l))
	if err != nil {
		return serverConf{}, fmt.Errorf("%s: %w", file, err)
	}
	return conf, nil
}

// isOneOf reports whether a directory has one of some paths.
func isOneOf(dir string, paths []string) bool {
	dir = system.Resolved(dir)
	return slices.ContainsFunc(paths, func(p string) bool { return p != "" && system.Resolved(p) == dir })
}

// runningBases returns the CATALINA_BASE of each visible Tomcat.
func runningBases(m system.Machine) (bases []string) {
	for _, args := range m.Processes() {
		property := func(name string) string {
			arg, _ := lists.Find(args, func(arg string) bool { return strings.HasPrefix(arg, "-D"+name+"=") })
			_, value, _ := strings.Cut(arg, "=")
			return value
		}
		if base := cmp.Or(property("catalina.base"), property("catalina.home")); base != "" {
			bases = append(bases, base)
		}
	}
	return bases
}

// mayHaveProcess reports whether a visible process may be this Tomcat. One in a container has a base that this machine lacks.
func (in installation) mayHaveProcess(m system.Machine) bool {
	return slices.ContainsFunc(runningBases(m), func(base string) bool {
		isInContainer := slices.Contains(usualBases(), base) && !system.Exists(base)
		return isInContainer || !filepath.IsAbs(base) || isOneOf(base, []string{in.base})
	})
}

// deploys reports whether Tomcat is known to look for the changes of a WAR by itself.
func (in installation) deploys(war manifest.Path) bool {
	return in.err == nil && !isFalse(in.host.AutoDeploy) && !in.ignores(war)
}

// appBase returns the directory from which the Host deploys.
func (in installation) appBase() string { return system.Absolute(in.base, in.host.AppBase) }

// eachHost returns this Tomcat once for each Host of any Service.
func (in installation) eachHost() (all []installation) {
	for _, s := range in.conf.services {
		for _, host := range s.hosts {
			one := in
			one.conf.service, one.host = s, host
			all = append(all, one)
		}
	}
	return all
}

// deployers is eachHost for those that have the tree as their appBase.
func (in installation) deployers() []installation {
	return lists.Filter(in.eachHost(), func(d installation) bool { return isOneOf(d.appBase(), []string{in.appBase()}) })
}

// ignores reports whether deployIgnore names a file or a folder.
func (in installation) ignores(p manifest.Path) bool {
	if in.host.DeployIgnore == "" {
		return false
	}
	matches, err := regexp.MatchString("^(?:"+in.host.DeployIgnore+")$", string(p))
	return err == nil && matches
}

func isTrue(attribute string) bool { return strings.EqualFold(attribute, "true") }

func isFalse(attribute string) bool { return attribute != "" && !strings.EqualFold(attribute, "true") }

// loopbackURL returns the address of a Connector that answers HTTP on loopback, or nil. It prefers one without TLS.
func (in installation) loopbackURL() (best *url.URL) {
	for _, address := range in.conf.urls {
		u, err := url.Parse(address)
		if err != nil {
			continue
		}

		ip, err := netip.ParseAddr(u.Hostname())
		isBetter := best == nil || best.Scheme == "https" && u.Scheme == "http"
		if err == nil && ip.IsLoopback() && isBetter {
			best = u
		}
	}
	return best
}

// descriptorDir returns the folder with the context descriptors of the Host.
func (in installation) descriptorDir() string {
	return system.Absolute(in.base, cmp.Or(in.host.XMLBase, filepath.Join("conf", in.conf.engine, in.host.Name)))
}

// settingsOf returns what conf says about the context of a WAR.
func (in installation) settingsOf(war manifest.Path) (t traits) {
	if in.err != nil {
		return t
	}

	conf, ofHost := filepath.Join(in.base, "conf"), in.descriptorDir()
	for _, file := range []string{conf + "/context.xml", ofHost + "/context.xml.default", ofHost + "/" + string(folderOf(war)) + ".xml"} {
		t.readContext(strings.NewReader(system.ContentOf(file)))
	}
	for _, file := range []string{conf + "/web.xml", ofHost + "/web.xml.default"} {
		t.readDescriptor(strings.NewReader(system.ContentOf(file)))
	}
	t.staysPacked = t.staysPacked || isFalse(in.host.UnpackWARs)
	return t
}

// whyNotAsked says why gatesync cannot ask this Tomcat whether a WAR runs, or returns "".
// hasSibling is set if another version of its context may run.
func (in installation) whyNotAsked(war manifest.Path, t traits, hasSibling bool) string {
	switch {
	case in.err != nil:
		return in.err.Error()
	case in.loopbackURL() == nil && in.conf.unknownPort != "":
		return "the value of " + in.conf.unknownPort + " in the port of its Connector is unknown"
	case in.loopbackURL() == nil:
		return "no Connector answers HTTP on loopback"
	case contextPathOf(folderOf(war)) == "", t.getsProbe:
		return "the request would enter the application"
	case hasSibling:
		return "another version of the application may answer"
	}
	return ""
}
