package guides

import (
	"archive/zip"
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/integration/gateways/synapse"
	"github.com/gatesync/gatesync/internal/testbed/booted"
)

// This file packs CARs for a real Micro Integrator, and reads its log.

const (
	integratorCARs = "/opt/mi/repository/deployment/server/carbonapps"
	integratorLog  = "/opt/mi/repository/logs/wso2carbon.log"
	slowBackend    = "127.0.0.1:8499"
)

var microIntegrator = realProduct{name: "mi", script: "micro-integrator.sh", started: "WSO2 Micro Integrator started in"}

// car is a Carbon application with one API, which has the name of the application.
type car struct {
	name      string
	version   string // of the application, and so a part of the file's name
	answer    int    // the version with which the API answers
	faulty    bool   // the API names a missing class
	role      string // if set, the API has this server role, and a sequence has the product's
	product   string // the server role of the product, unless that is an Integrator
	noSwagger bool
	wsdl      string // if set, a proxy service loads this URL while the CAR is deployed
	backend   string // if set, a second API calls this URL before it answers
	defines   string // if set, it has a sequence of this name
	calls     string // if set, the API calls this sequence before it answers
}

func (c car) file() string { return c.name + "_" + c.version + ".car" }

// source is the file's path on the hosts after pack.
func (c car) source() string { return booted.SharedDir + "/" + c.file() }

func (c car) url() string { return "http://127.0.0.1:8290/" + c.name }

// next returns the application's next version, which has a file of another name.
func (c car) next() car {
	return car{name: c.name, version: fmt.Sprint("1.0.", c.answer), answer: c.answer + 1}
}

// faultyUpdate returns a file of the same name that the product refuses.
func (c car) faultyUpdate() car {
	return car{name: c.name, version: c.version, answer: c.answer + 1, faulty: true}
}

func firstCAR(name string) car { return car{name: name, version: "1.0.0", answer: 1} }

// entries returns the files in the CAR. As WSO2's tools do, it adds a swagger definition, by which two versions clash.
func (c car) entries() map[string]string {
	entries := map[string]string{"metadata/": ""}
	var dependencies string
	add := func(parent, name, kind, file, content string) {
		role := `version="1.0.0" serverRole="` + cmp.Or(c.product, "EnterpriseIntegrator") + `"`
		if c.role != "" && name == c.name {
			role = `version="1.0.0" serverRole="` + c.role + `"`
		}
		dir := parent + name + "_1.0.0/"
		entries[dir] = "" // the product makes no directory that the archive does not list
		entries[dir+file] = content
		entries[dir+"artifact.xml"] = fmt.Sprintf(`<artifact name="%s" type="%s" %s><file>%s</file></artifact>`, name, kind, role, file)
		dependencies += fmt.Sprintf(`<dependency artifact="%s" include="true" %s/>`, name, role)
	}

	if c.wsdl != "" {
		add("", c.name+"Proxy", "synapse/proxy-service", "proxy.xml", fmt.Sprintf(
			`<proxy %s name="%sProxy" transports="http"><target><inSequence><respond/></inSequence></target><publishWSDL uri="%s"/></proxy>`,
			synapse.Namespace, c.name, c.wsdl))
	}
	if c.role != "" {
		sequence := fmt.Sprintf(`<sequence %s name="%sLog"><log/></sequence>`, synapse.Namespace, c.name)
		add("", c.name+"Log", "synapse/sequence", "log.xml", sequence)
	}
	if c.defines != "" {
		add("", c.defines, "synapse/sequence", "part.xml", fmt.Sprintf(`<sequence %s name=%q><log/></sequence>`, synapse.Namespace, c.defines))
	}
	mediators := synapse.Answer(c.answer)
	if c.calls != "" {
		mediators = fmt.Sprintf(`<sequence key=%q/>`, c.calls) + mediators
	}
	if c.faulty {
		mediators = `<class name="` + missingClass + `"/>` + mediators
	}
	add("", c.name, "synapse/api", "api.xml", synapse.API(c.name, mediators))
	if c.backend != "" {
		call := `<property name="HTTP_METHOD" value="GET" scope="axis2"/><call><endpoint><http method="get" uri-template="` + c.backend +
			`"/></endpoint></call>`
		add("", c.name+"slow", "synapse/api", "api.xml", synapse.API(c.name+"slow", call+synapse.Answer(c.answer)))
	}
	if !c.noSwagger {
		add("metadata/", c.name+"_swagger", "synapse/metadata", "swagger.yaml", "openapi: 3.0.1\n")
	}

	entries["artifacts.xml"] = fmt.Sprintf(
		`<artifacts><artifact name="%s" version="%s" type="carbon/application">%s</artifact></artifacts>`, c.name, c.version, dependencies)
	return entries
}

// pack writes the CAR into the directory that all hosts see.
func (c car) pack(g *guide) {
	g.t.Helper()
	var packed bytes.Buffer
	archive := zip.NewWriter(&packed)
	entries := c.entries()
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		entry, err := archive.Create(name)
		if err == nil {
			_, err = entry.Write([]byte(entries[name]))
		}
		if err != nil {
			g.t.Fatal(err)
		}
	}
	if err := archive.Close(); err != nil {
		g.t.Fatal(err)
	}

	if err := os.WriteFile(filepath.Join(g.Shared, c.file()), packed.Bytes(), 0o644); err != nil {
		g.t.Fatal(err)
	}
}

// publishCARs packs CARs, and returns the command that publishes them. Flags may follow.
func publishCARs(g *guide, cars ...car) string {
	g.t.Helper()
	command := "gatesync publish --tree server --timeout 4m --from " + booted.SharedDir + " --to carbonapps"
	for _, c := range cars {
		c.pack(g)
		command += " " + c.file()
	}
	return command
}

// expectServed ends the test unless each host serves these versions now.
func expectServed(g *guide, cars ...car) {
	g.t.Helper()
	var wrong []string
	for _, h := range g.Hosts {
		for _, c := range cars {
			if got := newClient(h).ask(c.url()); got != version(c.answer) {
				wrong = append(wrong, fmt.Sprintf("%s answers /%s with %q; want %q", h.Name, c.name, got, version(c.answer)))
			}
		}
	}
	if len(wrong) > 0 {
		g.t.Fatal(strings.Join(wrong, "\n"))
	}
}

// timeOn runs a script that prints seconds since 1970.
func timeOn(g *guide, h *booted.Host, script string) time.Time {
	g.t.Helper()
	seconds, err := strconv.ParseFloat(strings.TrimSpace(h.Must(g.t, script)), 64)
	if err != nil {
		g.t.Fatal(err)
	}
	return time.UnixMilli(int64(seconds * 1000))
}

// lastLogged returns the time of the last line in a host's log that matches a pattern of grep.
func lastLogged(g *guide, h *booted.Host, pattern string) time.Time {
	g.t.Helper()
	return timeOn(g, h, `line=$(grep '^\[.*`+pattern+`' `+integratorLog+` | tail -n 1); test -n "$line"; date -d "${line:1:23}" +%s.%N`)
}

// sleepUntilBeforePoll returns some time before a poll of a host. It counts from the last poll that has deployed a CAR.
func sleepUntilBeforePoll(g *guide, h *booted.Host, lead time.Duration) {
	g.t.Helper()
	poll := lastLogged(g, h, "Successfully Deployed Carbon Application")
	for time.Until(poll) < lead {
		poll = poll.Add(stockPoll)
	}
	time.Sleep(time.Until(poll) - lead)
}

// backendWSDL describes a service with one operation.
const backendWSDL = `<definitions xmlns="http://schemas.xmlsoap.org/wsdl/" xmlns:soap="http://schemas.xmlsoap.org/wsdl/soap/"
	xmlns:xs="http://www.w3.org/2001/XMLSchema" xmlns:t="urn:slow" targetNamespace="urn:slow">
	<types><xs:schema targetNamespace="urn:slow"><xs:element name="ask" type="xs:string"/></xs:schema></types>
	<message name="ask"><part name="body" element="t:ask"/></message>
	<portType name="p"><operation name="ask"><input message="t:ask"/></operation></portType>
	<binding name="b" type="t:p"><soap:binding style="document" transport="http://schemas.xmlsoap.org/soap/http"/>
	<operation name="ask"><soap:operation soapAction="urn:ask"/><input><soap:body use="literal"/></input></operation></binding>
	<service name="s"><port name="p" binding="t:b"><soap:address location="http://` + slowBackend + `/"/></port></service></definitions>`

// serveSlowWSDL gives each host a backend that answers late, with an HTTP status. It returns the URL of its WSDL.
func serveSlowWSDL(g *guide, delay time.Duration, status string) string {
	g.t.Helper()
	g.Must(g.t, fmt.Sprintf(`echo '%s' >/run/slow.wsdl
		cat >/run/slow.sh <<'EOF'
sed -n '/^\r$/q'; sleep %.0f; wsdl=$(cat /run/slow.wsdl)
printf 'HTTP/1.1 %s\r\nContent-Type: application/xml\r\nContent-Length: %%d\r\nConnection: close\r\n\r\n%%s' ${#wsdl} "$wsdl"
EOF
		systemd-run --collect --unit=slow systemd-socket-activate --inetd --accept --listen %s /bin/sh /run/slow.sh`,
		backendWSDL, delay.Seconds(), status, slowBackend))
	g.t.Cleanup(func() { g.Must(g.t, "systemctl stop slow") })
	return "http://" + slowBackend + "/backend?wsdl"
}
