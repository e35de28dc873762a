package tomcat

import (
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
	"github.com/gatesync/gatesync/internal/base/realpath"
	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kind"
)

var _ kind.Visible = Gateway{}

// baseIn returns the CATALINA_BASE of a command line that runs a Tomcat, or "".
func baseIn(args []string) (base string) {
	if slices.Contains(args, "stop") || slices.Contains(args, "configtest") {
		return ""
	}
	for _, arg := range args {
		if value, found := strings.CutPrefix(arg, "-Dcatalina.base="); found {
			base = value
		}
	}
	return base
}

// IsProcessOf implements kind.Visible. It knows a tree that lies in the base, or to which the base's webapps is a link.
func (Gateway) IsProcessOf(args, dirs []string) bool {
	base := baseIn(args)
	if !filepath.IsAbs(base) {
		return false
	}

	linked, _ := os.Readlink(filepath.Join(base, "webapps")) // it is usually no link
	return slices.ContainsFunc(dirs, func(dir string) bool {
		if linked != "" && dir == system.Absolute(base, linked) {
			return true
		}
		parent := filepath.Dir(dir)
		return parent == filepath.Clean(base) || filepath.Base(dir) == "webapps" && realpath.Of(parent) == realpath.Of(base)
	})
}

// PortsOf implements kind.Visible.
func (Gateway) PortsOf(args []string) []int {
	base := baseIn(args)
	conf, _ := readServerConf(base, launch{Start: system.Start{Args: args}}) // a file that cannot be read names no port
	var addresses []string
	for _, s := range conf.services {
		ofAJP := lists.Map(s.ajp, func(address string) string { return "ajp://" + address })
		addresses = slices.Concat(addresses, ofAJP, s.urls)
	}

	return lists.Collect(addresses, func(address string) (int, bool) {
		u, err := url.Parse(address)
		if err != nil {
			return 0, false
		}
		port, err := strconv.Atoi(u.Port())
		return port, err == nil
	})
}
