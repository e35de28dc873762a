package setup

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/gatesync/gatesync/config"
)

// Requests returns the values of --gateway that make these trees on a machine like this one. It
// returns nil unless all trees are as --gateway makes them.
func Requests(trees []config.Tree) (requests []string) {
	for _, t := range trees {
		request := requestOf(t)
		if request == "" || t.Hooks == (config.Hooks{}) {
			return nil
		}
		if !slices.Contains(requests, request) {
			requests = append(requests, request)
		}
	}
	return requests
}

func requestOf(t config.Tree) string {
	switch t.Name + " " + t.Preset {
	case "nginx nginx", "haproxy haproxy":
		return t.Preset + "=" + t.Path
	case "webapps tomcat":
		if filepath.Base(t.Path) == t.Name {
			return "tomcat=" + filepath.Dir(t.Path)
		}
	case "server wso2", "tenants wso2":
		for _, dir := range []string{wso2ServerDir, "repository/tenants"} {
			if home, ok := strings.CutSuffix(t.Path, "/"+dir); ok {
				return "wso2=" + home
			}
		}
	}
	return ""
}
