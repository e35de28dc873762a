package tomcat

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html/charset"

	"github.com/gatesync/gatesync/internal/kinds/webprobe"
)

// virtualHost is a Host of server.xml.
type virtualHost struct {
	Name         string `xml:"name,attr"`
	AppBase      string `xml:"appBase,attr"`
	AutoDeploy   string `xml:"autoDeploy,attr"`
	DeployIgnore string `xml:"deployIgnore,attr"`
	UndeployOld  string `xml:"undeployOldVersions,attr"`
}

// serverConf is what the plan needs of server.xml.
type serverConf struct {
	host  virtualHost // the default one
	hosts []virtualHost
	urls  []string
}

// parse reads server.xml. properties has the values of its ${variables}.
func parse(serverXML []byte, properties map[string]string) (conf serverConf, err error) {
	var server struct {
		Services []struct {
			Connectors []struct {
				Port     string `xml:"port,attr"`
				Address  string `xml:"address,attr"`
				Protocol string `xml:"protocol,attr"`
				TLS      string `xml:"SSLEnabled,attr"`
			} `xml:"Connector"`
			Engine struct {
				DefaultHost string        `xml:"defaultHost,attr"`
				Hosts       []virtualHost `xml:"Host"`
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
	for i, h := range hosts {
		hosts[i].AppBase = expand(cmp.Or(h.AppBase, "webapps"))
		hosts[i].UndeployOld = expand(h.UndeployOld)
	}
	conf.hosts = hosts
	conf.host = hosts[max(0, slices.IndexFunc(hosts, func(h virtualHost) bool { return h.Name == service.Engine.DefaultHost }))]
	if strings.Contains(conf.host.AppBase, "${") {
		return conf, fmt.Errorf("the appBase %s has a variable that catalina.properties lacks: name the directory with --tree",
			conf.host.AppBase)
	}
	for _, c := range service.Connectors {
		if !strings.Contains(strings.ToLower(c.Protocol), "ajp") {
			conf.urls = append(conf.urls, webprobe.LocalURL(c.TLS == "true", expand(c.Address), expand(c.Port), "/"))
		}
	}
	return conf, nil
}
