package tomcat

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gatesync/gatesync/internal/base/lists"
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
	CopyXML      string `xml:"copyXML,attr"`
	Delay        string `xml:"backgroundProcessorDelay,attr"`

	FailsWithServlet string `xml:"failCtxIfServletStartFails,attr"`

	Contexts []declaredContext `xml:"Context"`

	engineDelay string // the Delay of its Engine
}

// UnmarshalXML gives the default only to a missing appBase. Tomcat takes an empty one for its base.
func (h *virtualHost) UnmarshalXML(d *xml.Decoder, start xml.StartElement) error {
	type attributes virtualHost
	h.AppBase = "webapps"
	return d.DecodeElement((*attributes)(h), &start)
}

// declaredContext is the element Context in server.xml or in a descriptor. A descriptor's own name gives its path.
type declaredContext struct {
	Path       string `xml:"path,attr"`
	DocBase    string `xml:"docBase,attr"`
	Reloadable string `xml:"reloadable,attr"`
	UnpackWAR  string `xml:"unpackWAR,attr"`

	// Resources adds the files of other places to the context.
	Resources struct {
		Sets []resourceSet `xml:",any"`
	}
}

// resourceSet is an element like PreResources.
type resourceSet struct {
	Base string `xml:"base,attr"`
}

// expand replaces the variables of a context.
func (c declaredContext) expand(values variables) declaredContext {
	c.Path = values.expand(c.Path)
	c.DocBase = values.expand(c.DocBase)
	c.Reloadable = values.expand(c.Reloadable)
	c.UnpackWAR = values.expand(c.UnpackWAR)
	c.Resources.Sets = lists.Map(c.Resources.Sets, func(set resourceSet) resourceSet { return resourceSet{Base: values.expand(set.Base)} })
	return c
}

// service is a Service of server.xml. Its Connectors reach only its own hosts.
type service struct {
	engine string
	host   virtualHost // the default one
	hosts  []virtualHost
	urls   []string // of the Connectors for HTTP
	ajp    []string // the addresses of the others
	// unknownPort is the port of a Connector for HTTP if it has a variable without a value, or else "".
	unknownPort string
	// allowsTrace is set if a Connector passes the method TRACE on to the applications.
	allowsTrace bool
}

// serverConf is what gatesync needs of server.xml.
type serverConf struct {
	service            // that of the tree, or else the first
	services []service // all that have a Host
	// hasOtherHosts is set if any Service has a further Host, which writes to the same log.
	hasOtherHosts bool
	// lacksTrackers is set for Tomcat 7 and earlier, which unpack a WAR without a tracker.
	lacksTrackers bool
	values        variables // for the descriptors
	unread        []error   // why some of its XML entities are left out
}

// connector is a Connector of server.xml.
type connector struct {
	Port     string `xml:"port,attr"`
	Address  string `xml:"address,attr"`
	Protocol string `xml:"protocol,attr"`
	TLS      string `xml:"SSLEnabled,attr"`
	Trace    string `xml:"allowTrace,attr"`
}

// listener is a Listener of server.xml.
type listener struct {
	Class string `xml:"className,attr"`
}

// jasperListener is in the stock settings up to Tomcat 7. Later versions do not start with it.
const jasperListener = "org.apache.catalina.core.JasperListener"

// serviceElement is a Service as it is written.
type serviceElement struct {
	Connectors []connector `xml:"Connector"`
	Engine     struct {
		Name        string        `xml:"name,attr"`
		DefaultHost string        `xml:"defaultHost,attr"`
		Delay       string        `xml:"backgroundProcessorDelay,attr"`
		Hosts       []virtualHost `xml:"Host"`
	}
}

// parse reads server.xml without its entities.
func parse(serverXML []byte, values variables) (conf serverConf, err error) {
	var server struct {
		PortOffset string           `xml:"portOffset,attr"`
		Listeners  []listener       `xml:"Listener"`
		Services   []serviceElement `xml:"Service"`
	}
	if err := xmlcheck.NewDecoder(bytes.NewReader(serverXML)).Decode(&server); err != nil {
		return conf, err
	}

	for _, element := range server.Services {
		if len(element.Engine.Hosts) > 0 {
			conf.services = append(conf.services, element.read(server.PortOffset, values))
		}
	}
	if len(conf.services) == 0 {
		return conf, errors.New("it has no Host")
	}

	conf.service = conf.services[0]
	conf.values = values
	conf.hasOtherHosts = len(conf.allHosts()) > 1
	conf.lacksTrackers = slices.Contains(server.Listeners, listener{Class: jasperListener})
	if strings.Contains(conf.host.AppBase, "${") {
		return conf, fmt.Errorf("the appBase %s has a variable whose value is unknown: start Tomcat, or name the directory with --tree",
			conf.host.AppBase)
	}
	return conf, nil
}

// allHosts returns the hosts of each Service.
func (c serverConf) allHosts() (hosts []virtualHost) {
	for _, s := range c.services {
		hosts = append(hosts, s.hosts...)
	}
	return hosts
}

// read expands the variables of a Service that has a Host.
func (e serviceElement) read(portOffset string, values variables) service {
	expand := values.expand
	hosts := e.Engine.Hosts
	for i, h := range hosts {
		hosts[i].Name = expand(h.Name)
		hosts[i].DeployIgnore = expand(h.DeployIgnore)
		hosts[i].AppBase = expand(h.AppBase)
		hosts[i].UndeployOld = expand(h.UndeployOld)
		hosts[i].FailsWithServlet = expand(h.FailsWithServlet)
		hosts[i].AutoDeploy = expand(h.AutoDeploy)
		hosts[i].UnpackWARs = expand(h.UnpackWARs)
		hosts[i].XMLBase = expand(h.XMLBase)
		hosts[i].CopyXML = expand(h.CopyXML)
		hosts[i].Delay = expand(h.Delay)
		hosts[i].engineDelay = expand(e.Engine.Delay)
		for j, c := range h.Contexts {
			h.Contexts[j] = c.expand(values)
		}
	}

	isDefault := func(h virtualHost) bool { return strings.EqualFold(h.Name, expand(e.Engine.DefaultHost)) }
	s := service{engine: expand(cmp.Or(e.Engine.Name, "Catalina")), hosts: hosts, host: hosts[max(0, slices.IndexFunc(hosts, isDefault))]}
	for _, c := range e.Connectors {
		s.addConnector(c, portOffset, values)
	}
	return s
}

func (c *service) addConnector(found connector, offset string, values variables) {
	port, offset := values.expand(found.Port), values.expand(offset)
	isAJP := strings.Contains(strings.ToLower(values.expand(found.Protocol)), "ajp")
	hasTLS := strings.EqualFold(values.expand(found.TLS), "true") && !isAJP
	address := webprobe.LocalURL(hasTLS, values.expand(found.Address), withOffset(port, offset), "/")
	c.allowsTrace = c.allowsTrace || isTrue(values.expand(found.Trace))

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
