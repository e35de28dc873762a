package tomcat

import (
	"fmt"
	"path/filepath"
	"slices"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/manifest"
)

// stockApp is an application that comes with Tomcat, and that the preset leaves to each machine.
type stockApp struct {
	folder string
	signs  []string // each version has one of these files
}

func stockApps() []stockApp {
	return []stockApp{
		{"manager", []string{"WEB-INF/jsp/sessionsList.jsp"}},
		{"host-manager", []string{"WEB-INF/manager.xml", "manager.xml"}},
		{"docs", []string{"class-loader-howto.html"}},
		{"examples", []string{"servlets/helloworld.html"}},
	}
}

func (a stockApp) pattern() string { return "/" + a.folder + "/" }

func stockPatterns() []string { return lists.Map(stockApps(), stockApp.pattern) }

// adviceAboutNamesakes names the operator's own folders that are ignored because Tomcat has an application with that name.
func adviceAboutNamesakes(t config.Tree) (advice []kind.Advice) {
	has := func(p manifest.Path) bool { return system.Exists(filepath.Join(t.Path, string(p))) }
	for _, app := range stockApps() {
		folder := manifest.Path(app.folder)
		isStock := slices.ContainsFunc(lists.Map(app.signs, folder.Join), has)
		isUnpacked := slices.ContainsFunc(manifest.UnpackedSigns(folder), has)
		isDecided := slices.Contains(t.Ignore, app.pattern()) || slices.Contains(t.Ignore, "!"+app.pattern())
		if !has(folder) || isStock || isUnpacked || isDecided {
			continue
		}

		advice = append(advice, kind.Advice{
			What:    fmt.Sprintf("the folder %s is not replicated, because an application of Tomcat has that name", app.folder),
			Command: fmt.Sprintf("gatesync rules set --tree %s 'ignore+=!%s'", t.Name, app.pattern()),
			Harms:   true,
		})
	}
	return advice
}
