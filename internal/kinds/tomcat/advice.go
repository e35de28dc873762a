package tomcat

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/mounttable"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// Advise names the harmful settings of each Host whose appBase is the tree, and says why a WAR would not be confirmed.
func (Gateway) Advise(_ context.Context, m system.Machine, t config.Tree) []kind.Advice {
	tomcat := findInstallation(m, []string{t.Link, t.Path}, installation{})
	advice := append(adviceAbout(t.Path, tomcat.conf.allHosts(), tomcat.base), adviceAboutNamesakes(t)...)
	advice = append(advice, tomcat.adviceAboutUnreadSettings()...)
	advice = append(advice, tomcat.adviceAboutMissingFiles()...)
	if t.Hooks.HealthAfter == 0 {
		return advice
	}

	if indirect, ok := errors.AsType[indirectError](tomcat.err); ok {
		return append(advice, kind.Advice{
			What:   "only the health hook tells whether a release runs, because " + indirect.Error(),
			Remedy: "to have Tomcat confirm each release, put the application into its appBase as a WAR or a folder",
		})
	}
	return append(advice, tomcat.adviceAboutLog(t.Path)...)
}

// adviceAboutMissingFiles names the contexts of server.xml whose files are gone. Tomcat runs on without them, and cannot start again.
func (in installation) adviceAboutMissingFiles() (advice []kind.Advice) {
	isMissing := func(path string) bool {
		_, err := os.Stat(path)
		return errors.Is(err, fs.ErrNotExist)
	}

	for _, c := range in.contextsOfStart() {
		isKnownToRead := len(c.reads) > 0 && !variable.MatchString(c.DocBase)
		if isKnownToRead && isMissing(c.source) && isMissing(c.source+".war") {
			advice = append(advice, kind.Advice{
				What:   fmt.Sprintf("Tomcat cannot start, because %s needs %s, which is missing", c.declaration, c.source),
				Remedy: "release the application under that name again, or correct the Context",
				Harms:  true,
			})
		}
	}
	return advice
}

// adviceAboutLog says what is lost if the log tells nothing.
func (in installation) adviceAboutLog(tree string) []kind.Advice {
	remedy := "let Tomcat write a log file at the level INFO, as its stock conf/logging.properties does, and let the daemon read that file"
	if in.loopbackURL() == nil && in.conf.unknownPort != "" {
		remedy = "set that variable in conf/catalina.properties; or " + remedy
	}
	silence := in.whyLogIsSilent()
	if silence == "" {
		return in.adviceAboutHostLog()
	}

	if unasked := in.unaskedIn(tree); unasked != "" {
		return []kind.Advice{{What: unasked + "; and " + silence, Remedy: remedy, Harms: true}}
	}
	return []kind.Advice{{What: "gatesync cannot tell why a WAR fails, and notices that later, because " + silence, Remedy: remedy}}
}

// adviceAboutHostLog reports a log of the Host that exists, and cannot be read.
func (in installation) adviceAboutHostLog() []kind.Advice {
	_, _, err := readLog(in.logs.host, reading{}, &parser{isTree: func(string) bool { return true }})
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	what := "a servlet that fails at its start is not noticed, because the log of the Host cannot be read: " + err.Error()
	return []kind.Advice{{What: what, Remedy: "let the daemon read that file", Harms: true}}
}

// whyLogIsSilent says why the log would not tell about a deployment, or returns "".
func (in installation) whyLogIsSilent() string {
	if in.base == "" {
		return "Tomcat's log was not found"
	}

	// Tomcat begins the file of a day with its next line, and a daily job may have compressed the others.
	first := in.logs.main[0]
	if len(system.Glob(filepath.Join(first.dir, first.prefix+"????-??-??"+first.suffix+"?*"))) > 0 {
		return ""
	}

	isAboutApplication := func(e event) bool { return e.war != "" }
	anyHost := parser{isTree: func(string) bool { return true }}
	events, read, err := readLog(in.logs.main, reading{}, &anyHost)
	switch {
	case err != nil:
		return "Tomcat's log cannot be read: " + err.Error()
	case !slices.ContainsFunc(events, isAboutApplication) && len(system.Glob(filepath.Join(first.dir, first.prefix+"*"))) <= 1:
		return read.LogName + " has no line about a deployment that gatesync can read"
	}
	return ""
}

// unaskedIn says for which WAR of a tree Tomcat's answer proves nothing, and why. It returns "" if there is none.
func (in installation) unaskedIn(tree string) string {
	if why := in.whyNotAsked("any.war", traits{}, false); why != "" {
		return "no WAR is confirmed, because Tomcat cannot be asked: " + why
	}

	entries, _ := os.ReadDir(tree) // another finding reports a tree that cannot be read
	for _, e := range entries {
		war := manifest.Path(e.Name())
		if e.IsDir() && isOwnApplication(tree, war) {
			return fmt.Sprintf("a release of the folder %q is not confirmed, because only the log tells of a reload", war)
		}
		if !isWAR(war) || !e.Type().IsRegular() {
			continue
		}

		t := in.settingsOf(war)
		if file, err := os.Open(filepath.Join(tree, e.Name())); err == nil {
			if info, err := file.Stat(); err == nil {
				t.readWAR(file, info.Size())
			}
			_ = file.Close() // it was only read
		}

		why := in.whyNotAsked(war, t, strings.Contains(e.Name(), "##"))
		if why == "" && t.staysPacked {
			why = "no folder shows which version answers"
		}
		if why != "" {
			return fmt.Sprintf("a release of %q may not be confirmed, because %s", war, why)
		}
	}
	return ""
}

// isOwnApplication reports whether a folder is an application that the operator has deployed as such.
func isOwnApplication(tree string, dir manifest.Path) bool {
	has := func(p manifest.Path) bool { return system.Exists(filepath.Join(tree, string(p))) }
	isStock := dir == rootName || slices.Contains(stockPatterns(), stockApp{folder: string(dir)}.pattern())
	return !isStock && has(dir.Join(webInf)) && !slices.ContainsFunc(manifest.UnpackedSigns(dir), has)
}

// adviceAbout returns the advice about the hosts that deploy from a tree. Tomcat looks for old versions only while it deploys by itself.
func adviceAbout(tree string, hosts []virtualHost, base string) []kind.Advice {
	hasTree := func(host virtualHost) bool { return isOneOf(system.Absolute(base, host.AppBase), []string{tree}) }
	deletesWARs := func(host virtualHost) bool { return isTrue(host.UndeployOld) && !isFalse(host.AutoDeploy) }
	hosts = lists.Filter(hosts, hasTree)
	if !slices.ContainsFunc(hosts, deletesWARs) || len(hosts) == 1 && !mounttable.IsRemote(tree) {
		return nil
	}

	file := filepath.Join(base, "conf", "server.xml")
	return []kind.Advice{{
		What: "with undeployOldVersions, the first Host without a session of an old version deletes that WAR; " +
			"that ends the sessions of the others that read the same directory",
		Remedy: `set undeployOldVersions="false" on the Host in ` + file + " on all machines, restart Tomcat, " +
			"and delete an old WAR yourself when no Tomcat has a session of it",
		Harms: true,
	}}
}
