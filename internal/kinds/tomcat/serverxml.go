package tomcat

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/kinds/webprobe"
	"github.com/gatesync/gatesync/internal/kinds/xmlcheck"
)

// virtualHost is a Host of server.xml.
type virtualHost struct {
	Name         string `xml:"name,attr"`
	AppBase      string `xml:"appBase,attr"`
	AutoDeploy   string `xml:"autoDeploy,attr"`
	DeployIgnore string `xml:"deployIgnore,attr"`
	UndeployOld  string `xml:"undeployOldVersions,attr"`
	UnpackWARs   string `xml:"unpackWARs,attr"`
	XMLBase      string `xml:"xmlBase,attr"`

	Contexts []declaredContext `xml:"Context"`
}

// declaredContext is the element Context in server.xml or in a descriptor. A descriptor's own name gives its path.
type declaredContext struct {
	Path    string `xml:"path,attr"`
	DocBase string `xml:"docBase,attr"`
}

// serverConf is what gatesync needs of server.xml.
type serverConf struct {
	engine string
	host   virtualHost // the default one
	hosts  []virtualHost
	urls   []string // of the Connectors for HTTP
	ajp    []string // the addresses of the others
	// unknownPort is the port of a Connector for HTTP if it has a variable without a value, or else "".
	unknownPort string
	// hasOtherHosts is set if any Service has a further Host, which writes to the same log.
	hasOtherHosts bool
	// lacksTrackers is set for Tomcat 7 and earlier, which unpack a WAR without a tracker.
	lacksTrackers bool
}

// connector is a Connector of server.xml.
type connector struct {
	Port     string `xml:"port,attr"`
	Address  string `xml:"address,attr"`
	Protocol string `xml:"protocol,attr"`
	TLS      string `xml:"SSLEnabled,attr"`
}

// listener is a Listener of server.xml.
type listener struct {
	Class string `xml:"className,attr"`
}

// jasperListener is in the stock settings up to Tomcat 7. Later versions do not start with it.
const jasperListener = "org.apache.catalina.core.JasperListener"

// parse reads server.xml.
func parse(serverXML []byte, values variables) (conf serverConf, err error) {
	var server struct {
		PortOffset string     `xml:"portOffset,attr"`
		Listeners  []listener `xml:"Listener"`
		Services   []struct {
			Connectors []connector `xml:"Connector"`
			Engine     struct {
				Name        string        `xml:"name,attr"`
				DefaultHost string        `xml:"defaultHost,attr"`
				Hosts       []virtualHost `xml:"Host"`
			}
		} `xml:"Service"`
	}
	if err := xmlcheck.NewDecoder(bytes.NewReader(serverXML)).Decode(&server); err != nil {
		return conf, err
	}
	if len(server.Services) == 0 || len(server.Services[0].Engine.Hosts) == 0 {
		return conf, errors.New("it has no Host")
	}

	expand := values.expand
	service := server.Services[0]
	hosts := service.Engine.Hosts
	for i, h := range hosts {
		hosts[i].Name = expand(h.Name)
		hosts[i].DeployIgnore = expand(h.DeployIgnore)
		hosts[i].AppBase = expand(cmp.Or(h.AppBase, "webapps"))
		hosts[i].UndeployOld = expand(h.UndeployOld)
		hosts[i].AutoDeploy = expand(h.AutoDeploy)
		hosts[i].UnpackWARs = expand(h.UnpackWARs)
		hosts[i].XMLBase = expand(h.XMLBase)
	}
	conf.engine = expand(cmp.Or(service.Engine.Name, "Catalina"))
	conf.hasOtherHosts = len(hosts) > 1 || len(server.Services) > 1
	conf.hosts = hosts
	conf.lacksTrackers = slices.Contains(server.Listeners, listener{Class: jasperListener})
	conf.host = hosts[max(0, slices.IndexFunc(hosts, func(h virtualHost) bool { return h.Name == expand(service.Engine.DefaultHost) }))]
	if strings.Contains(conf.host.AppBase, "${") {
		return conf, fmt.Errorf("the appBase %s has a variable whose value is unknown: start Tomcat, or name the directory with --tree",
			conf.host.AppBase)
	}
	for _, c := range service.Connectors {
		conf.addConnector(c, server.PortOffset, values)
	}
	return conf, nil
}

func (c *serverConf) addConnector(found connector, offset string, values variables) {
	port, offset := values.expand(found.Port), values.expand(offset)
	isAJP := strings.Contains(strings.ToLower(values.expand(found.Protocol)), "ajp")
	hasTLS := strings.EqualFold(values.expand(found.TLS), "true") && !isAJP
	address := webprobe.LocalURL(hasTLS, values.expand(found.Address), withOffset(port, offset), "/")

	switch {
	case address == "" && !isAJP:
		c.unknownPort = cmp.Or(c.unknownPort, variable.FindString(port+offset))
	case address == "":
	case isAJP:
		c.ajp = append(c.ajp, strings.TrimSuffix(strings.TrimPrefix(address, "http://"), "/"))
	default:
		c.urls = append(c.urls, address)
	}
}

// withOffset returns the port on which a Connector listens, or "" if a variable hides that.
func withOffset(port, offset string) string {
	number, portErr := strconv.Atoi(port)
	step, offsetErr := strconv.Atoi(cmp.Or(offset, "0"))
	if portErr != nil || offsetErr != nil || number <= 0 {
		return ""
	}
	return strconv.Itoa(number + step)
}
