package tomcat

import (
	"fmt"
	"strings"

	"github.com/gatesync/gatesync/manifest"
)

// This file finds the applications that some context reads only when Tomcat starts.
// Tomcat watches only what it has deployed itself, and no Context of server.xml.

// whyRestart says which context keeps the earlier version of an application until a restart, or returns "".
// ofStart is the result of contextsOfStart.
func (in installation) whyRestart(p manifest.Path, ofStart []webContext) string {
	for _, c := range ofStart {
		if in.readsOnlyAtStart(c, p) {
			return fmt.Sprintf("server.xml declares the Context with the path %q for it, which Tomcat deploys only at its start.", c.Path)
		}
	}

	for _, d := range in.deployers() {
		if isFalse(d.host.AutoDeploy) && !d.ignores(p) && in.deploys(p) {
			return fmt.Sprintf("The Host %s of the Engine %s reads the same appBase, and has autoDeploy off.", d.host.Name, d.conf.engine)
		}
	}
	return ""
}

// readsOnlyAtStart reports whether a declared context serves an application, and does not notice its change.
func (in installation) readsOnlyAtStart(c webContext, p manifest.Path) bool {
	if !c.readsApplication(p) {
		return false
	}

	// A reloadable context watches the classes in its folder. A WAR gets there only if Tomcat also deploys it under its own name.
	isUnpackedAgain := c.name != folderOf(p) && in.deploys(p) && !isFalse(in.host.UnpackWARs)
	watchesCode := isTrue(c.Reloadable) && !strings.HasSuffix(c.source, ".war")
	return !watchesCode || isWAR(p) && !isUnpackedAgain
}

// declares reports whether server.xml has the context of an application's own name. Tomcat then does not deploy that itself.
func (in installation) declares(p manifest.Path) bool {
	for _, c := range in.host.Contexts {
		if strings.TrimSuffix(c.Path, "/") == contextPathOf(folderOf(p)) {
			return true
		}
	}
	return false
}

// content identifies what a start would read of an application.
func (app *application) content() string { return app.Digest + app.Code }

// noteStart notes that Tomcat is stopped or starts, so that it will read the files that are there now.
func (a *applications) noteStart() {
	clear(a.Started)
	for _, app := range a.WARs {
		app.Round = round{}
	}
}

// noteRestarts sets what each application needs a restart for. why is installation.whyRestart.
func (a *applications) noteRestarts(why func(manifest.Path) string) {
	if a.Started == nil {
		a.Started = map[manifest.Path]string{}
	}

	for p, app := range a.WARs {
		dir, reason := folderOf(p), why(p)
		app.whyRestart = ""
		switch {
		case app.isGone(), app.Digest == unreadable:
		case reason == "":
			delete(a.Started, dir)
		case a.Started[dir] == "":
			a.Started[dir] = app.content()
		case a.Started[dir] != app.content():
			app.whyRestart = reason
		}
	}
}
