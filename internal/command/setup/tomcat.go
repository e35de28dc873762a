package setup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"golang.org/x/net/html/charset"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/manifest"
)

// tomcatDeployDelay is Tomcat's time between two scans of the appBase, and a margin.
const tomcatDeployDelay = 15 * time.Second

// tomcatHost is a Host of server.xml.
type tomcatHost struct {
	Name         string `xml:"name,attr"`
	AppBase      string `xml:"appBase,attr"`
	AutoDeploy   string `xml:"autoDeploy,attr"`
	DeployIgnore string `xml:"deployIgnore,attr"`
}

// tomcatConf is what the plan needs of server.xml.
type tomcatConf struct {
	host   tomcatHost // the default one
	others int        // how many other hosts there are
	urls   []string
}

// tomcatFacts describe an installed Tomcat.
type tomcatFacts struct {
	base, appBase string
	conf          tomcatConf
	owner         string
	endpoints     []endpoint
}

// parseTomcat reads server.xml. properties has the values of its ${variables}.
func parseTomcat(serverXML []byte, properties map[string]string) (conf tomcatConf, err error) {
	var server struct {
		Services []struct {
			Connectors []struct {
				Port     string `xml:"port,attr"`
				Address  string `xml:"address,attr"`
				Protocol string `xml:"protocol,attr"`
				TLS      string `xml:"SSLEnabled,attr"`
			} `xml:"Connector"`
			Engine struct {
				DefaultHost string       `xml:"defaultHost,attr"`
				Hosts       []tomcatHost `xml:"Host"`
			}
		} `xml:"Service"`
	}
	d := xml.NewDecoder(bytes.NewReader(serverXML))
	d.Strict, d.CharsetReader = false, charset.NewReaderLabel // it may include other files as entities
	if err := d.Decode(&server); err != nil {
		return conf, err
	}
	if len(server.Services) == 0 || len(server.Services[0].Engine.Hosts) == 0 {
		return conf, errors.New("it has no Host")
	}
	expand := func(s string) string {
		return regexp.MustCompile(`\$\{[^}]*\}`).ReplaceAllStringFunc(s, func(variable string) string {
			name, otherwise, _ := strings.Cut(variable[2:len(variable)-1], ":-")
			return cmp.Or(properties[name], otherwise, variable)
		})
	}
	service := server.Services[0]
	hosts := service.Engine.Hosts
	conf.host = hosts[max(0, slices.IndexFunc(hosts, func(h tomcatHost) bool { return h.Name == service.Engine.DefaultHost }))]
	conf.host.AppBase, conf.others = expand(cmp.Or(conf.host.AppBase, "webapps")), len(hosts)-1
	if strings.Contains(conf.host.AppBase, "${") {
		return conf, fmt.Errorf("the appBase %s has a variable that catalina.properties lacks: name the directory with --tree",
			conf.host.AppBase)
	}
	for _, c := range service.Connectors {
		if !strings.Contains(strings.ToLower(c.Protocol), "ajp") {
			conf.urls = append(conf.urls, localURL(c.TLS == "true", expand(c.Address), expand(c.Port), "/"))
		}
	}
	return conf, nil
}

// tomcatBase returns the CATALINA_BASE in dir, or the usual one, and the user of its unit.
func (m Machine) tomcatBase(ctx context.Context, dir string) (base, user string, err error) {
	var active, stopped []string
	users := map[string]string{}
	for _, name := range []string{"tomcat11", "tomcat10", "tomcat9", "tomcat"} {
		u := m.unit(ctx, name)
		base := cmp.Or(u.env["CATALINA_BASE"], u.env["CATALINA_HOME"])
		if users[resolved(base)] = u.user; u.active {
			active = append(active, base)
		} else {
			stopped = append(stopped, base)
		}
	}
	bases := []string{dir}
	if dir == "" {
		bases = slices.Concat([]string{m.Getenv("CATALINA_BASE"), m.Getenv("CATALINA_HOME")}, active, stopped, []string{
			"/var/lib/tomcat11", "/var/lib/tomcat10", "/var/lib/tomcat9", "/usr/share/tomcat", "/opt/tomcat", "/usr/local/tomcat",
		})
	}
	for _, base := range bases {
		_, err := os.Stat(filepath.Join(base, "conf", "server.xml"))
		if filepath.IsAbs(base) && (err == nil || errors.Is(err, fs.ErrPermission)) {
			return base, users[resolved(base)], nil
		}
	}
	const hint = "name its CATALINA_BASE, like --gateway tomcat=/opt/tomcat"
	if dir != "" {
		return "", "", fmt.Errorf("%s has no conf/server.xml: %s", dir, hint)
	}
	return "", "", errors.New("no Tomcat was found: install it, or " + hint)
}

// findTomcat plans for the Tomcat whose CATALINA_BASE is dir, or for the usual one.
func (m Machine) findTomcat(ctx context.Context, dir string, o Options) (Plan, error) {
	base, user, err := m.tomcatBase(ctx, dir)
	if err != nil {
		return Plan{}, err
	}
	properties := map[string]string{"catalina.base": base}
	for line := range strings.Lines(contentOf(filepath.Join(base, "conf", "catalina.properties"))) {
		name, value, _ := strings.Cut(line, "=")
		properties[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	file := filepath.Join(base, "conf", "server.xml")
	serverXML, err := os.ReadFile(file)
	assumed := o.DryRun && errors.Is(err, fs.ErrPermission)
	if assumed {
		serverXML = []byte(`<Server><Service><Connector port="8080"/><Engine><Host deployIgnore=".*"/></Engine></Service></Server>`)
	} else if err != nil {
		return Plan{}, err
	}
	f := tomcatFacts{base: base}
	if f.conf, err = parseTomcat(serverXML, properties); err != nil {
		return Plan{}, fmt.Errorf("%s: %w", file, err)
	}
	f.appBase = resolved(absolute(base, f.conf.host.AppBase))
	if filepath.Dir(f.appBase) == resolved(base) { // base may be a link that an upgrade switches
		f.appBase = filepath.Join(base, filepath.Base(f.appBase))
	}
	f.owner, f.endpoints = cmp.Or(ownerOf(f.appBase), user, ownerOf(base)), endpoints(ctx, f.conf.urls, o)
	p := planTomcat(f, o)
	if assumed {
		p.note("this user may not read %s, so Tomcat's defaults are shown", file)
	} else if exists(f.appBase) {
		p.warnOfCheck(ProbeWARs(f.appBase))
	}
	return p, nil
}

func planTomcat(f tomcatFacts, o Options) Plan {
	p := Plan{Kind: "tomcat", Dir: f.base}
	file := filepath.Join(f.base, "conf", "server.xml")
	p.Trees = []config.Tree{{
		Name: "webapps", Path: f.appBase, Preset: "tomcat", Owner: o.owner(f.owner),
		Hooks: config.Hooks{
			Check:  command(o.Program, "probe", "wars", config.CopyDir),
			Health: p.healthHook(f.endpoints, o), HealthAfter: config.Duration(tomcatDeployDelay),
		},
	}}
	if strings.EqualFold(f.conf.host.AutoDeploy, "false") {
		p.warn(`Tomcat deploys no change until it is restarted: set autoDeploy="true" on the Host in %s`, file)
	} else {
		p.note("there is no apply hook, because Tomcat deploys changed files itself")
	}
	if ignored, err := regexp.MatchString("^(?:"+f.conf.host.DeployIgnore+")$", string(manifest.MarkerDir)); err == nil && !ignored {
		p.warn(`Tomcat would deploy the directory .gatesync as an application: set deployIgnore="\.gatesync" on the Host in %s`, file)
	}
	if f.conf.others > 0 {
		p.note("only the appBase of the Host %s is replicated; add those of other hosts with --tree", f.conf.host.Name)
	}
	return p
}
