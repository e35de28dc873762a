package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/host/system"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

const (
	stockCarbon = "<Server>\n  <!-- <MediationConfig/> -->\n" +
		"  <Axis2Config><DeploymentUpdateInterval>15</DeploymentUpdateInterval></Axis2Config>\n</Server>\n"
	quickCarbon = "<Server>\n  <!-- <MediationConfig/> -->\n" +
		"  <Axis2Config><DeploymentUpdateInterval>1</DeploymentUpdateInterval></Axis2Config>\n" +
		"  <MediationConfig><WorkerInterval>200</WorkerInterval></MediationConfig>\n</Server>\n"
	stockAxis2 = `<axisconfig><parameter name="hotupdate">true</parameter></axisconfig>`
	quickAxis2 = `<axisconfig><parameter name="hotupdate">true</parameter><parameter name="hotupdate.timeout">200</parameter></axisconfig>`

	carbonFile = "repository/conf/carbon.xml"
	templates  = "repository/resources/conf/templates/"
)

// tunedNode is an installed gateway, and the data directory of its node.
type tunedNode struct {
	t                *testing.T
	kind, home, data string
}

// installTunable installs a product of WSO2, or Tomcat if product is empty.
func installTunable(t *testing.T, product string, files map[string]string) tunedNode {
	n := tunedNode{t: t, kind: "tomcat", data: filepath.Join(t.TempDir(), "data")}
	files["webapps/ROOT/index.html"] = ""
	if product != "" {
		n.kind = "wso2"
		files["bin/version.txt"] = "WSO2 " + product
		files["repository/deployment/server/synapse-configs/README"] = ""
	}
	n.home = kindtest.Install(t, files)
	return n
}

func (n tunedNode) run(args ...string) result {
	n.t.Helper()
	return run(n.t, slices.Concat(args, []string{
		"--data-dir", n.data, "--name", "gw1", "--listen", "127.0.0.1:7946", "--health", "true", "--gateway", n.kind + "=" + n.home,
	})...)
}

func (n tunedNode) must(args ...string) result {
	n.t.Helper()
	r := n.run(args...)
	if r.code != 0 {
		n.t.Fatalf("%v: %+v", args, r)
	}
	return r
}

func (n tunedNode) expect(file, want string) {
	n.t.Helper()
	if got := system.ContentOf(filepath.Join(n.home, file)); got != want {
		n.t.Errorf("%s has\n%s\nwant\n%s", file, got, want)
	}
}

func serverXMLWith(hosts string) string {
	return `<Server><Service><!-- <Host/> --><Engine backgroundProcessorDelay="5">` + hosts + `</Engine></Service></Server>`
}

func TestPollEditsTheFilesOfEachProduct(t *testing.T) {
	type edits map[string][2]string // the text before and after, by file
	const quickHost = `backgroundProcessorDelay="1"`
	carbon, axis2 := [2]string{stockCarbon, quickCarbon}, [2]string{stockAxis2, quickAxis2}
	hosts := func(before, after string) edits {
		return edits{
			"conf/server.xml":  {serverXMLWith(before), serverXMLWith(after)},
			"conf/context.xml": {"<Context><Manager/></Context>", `<Context backgroundProcessorDelay="5"><Manager/></Context>`},
		}
	}

	for _, c := range []struct {
		product string
		files   edits
	}{
		{"API Manager v2.6.0", edits{
			carbonFile: carbon, "repository/conf/axis2/axis2.xml": axis2, "repository/conf/axis2/tenant-axis2.xml": axis2,
		}},
		{"API Manager v3.2.0", edits{
			carbonFile: carbon, templates + carbonFile + ".j2": carbon, templates + "repository/conf/axis2/axis2.xml.j2": axis2,
		}},
		{"Enterprise Integrator v6.3.0", edits{"conf/carbon.xml": carbon, "conf/axis2/axis2.xml": axis2}},
		{"Micro Integrator v4.2.0", edits{templates + "conf/carbon.xml.j2": {
			"<Server><MediationConfig>{% if a < 1 %}<A/>{% endif %}</MediationConfig></Server>",
			"<Server><MediationConfig>{% if a < 1 %}<A/>{% endif %}<WorkerInterval>200</WorkerInterval></MediationConfig>" +
				"<Axis2Config><DeploymentUpdateInterval>1</DeploymentUpdateInterval></Axis2Config></Server>",
		}}},
		{"Identity Server v7.0.0", edits{carbonFile: {stockCarbon, strings.Replace(stockCarbon, ">15<", ">1<", 1)}}},
		{"", hosts(`<Host name="a"/><Host name="c" appBase="x"/><Host name="b" deployIgnore="\..*"/>`,
			`<Host name="a" `+quickHost+` deployIgnore="\.gatesync"/>`+
				`<Host name="c" appBase="x"/><Host name="b" deployIgnore="\..*" `+quickHost+`/>`)},
		{"", hosts(`<Host deployIgnore='(?!\.)old.*'/>`, `<Host deployIgnore='\.gatesync|(?!\.)old.*' `+quickHost+`/>`)},
	} {
		stock := map[string]string{}
		for file, text := range c.files {
			stock[file] = text[0]
		}
		n := installTunable(t, c.product, stock)

		preview := n.must("up", "--poll", "1s", "--dry-run")
		for file, text := range c.files {
			n.expect(file, text[0])
			if !strings.Contains(preview.out, file+" would be edited") {
				t.Errorf("%s: the dry run does not name %s: %s", c.product, file, preview.out)
			}
		}

		if r := n.must("init", "--poll", "1s"); !strings.Contains(r.stderr, "restart") {
			t.Errorf("%s: no restart is named: %+v", c.product, r)
		}
		for file, text := range c.files {
			n.expect(file, text[1])
			n.expect(file+".before-poll", text[0])
		}

		if again := n.must("up", "--poll", "1s", "--dry-run", "--json"); !strings.Contains(again.out, `"changed": false`) {
			t.Errorf("%s: a second run has changes: %s", c.product, again.out)
		}
	}
}

func TestTheStockPollUndoesTheEditsOfTomcat(t *testing.T) {
	serverXML := func(attributes string) string {
		return "<Server><Service><Engine>\r\n<Host name='a'" + attributes + " /></Engine></Service></Server>"
	}
	const ofVersion17 = ` backgroundProcessorDelay="1" failCtxIfServletStartFails="true" deployIgnore="\.gatesync"`

	for name, c := range map[string]struct{ attributes, edited, context string }{
		"stock files":                {context: "<Context>\n</Context>"},
		"the operator's own values":  {` deployIgnore="old" failCtxIfServletStartFails="true"`, "", `<Context backgroundProcessorDelay="10"/>`},
		"the edits of version 1.7.0": {edited: ofVersion17, context: "<Context/>"},
	} {
		files := map[string]string{"conf/server.xml": serverXML(c.attributes), "conf/context.xml": c.context}
		if c.edited != "" {
			files["conf/server.xml"], files["conf/server.xml.before-poll"] = serverXML(c.edited), serverXML(c.attributes)
		}
		n := installTunable(t, "", files)
		context, longAgo := filepath.Join(n.home, "conf/context.xml"), time.Unix(1_700_000_000, 0)
		if err := os.Chtimes(context, longAgo, longAgo); err != nil {
			t.Fatal(err)
		}

		var last result
		for _, poll := range []string{"1s", "2s", "10s"} {
			n.data = filepath.Join(t.TempDir(), "data")
			last = n.must("init", "--poll", poll)
			if info, err := os.Stat(context); err != nil || !info.ModTime().Equal(longAgo) {
				t.Errorf("%s: --poll %s gives context.xml a new time, for which Tomcat deploys all applications again: %v", name, poll, err)
			}
		}
		n.expect("conf/server.xml", serverXML(c.attributes))
		n.expect("conf/context.xml", c.context)
		if !strings.Contains(last.stderr, "would deploy the directory .gatesync") {
			t.Errorf("%s: no warning names the directory that Tomcat no longer skips: %s", name, last.stderr)
		}
	}
}

func TestPollUndoesOnlyWhatAnEarlierOneHasSet(t *testing.T) {
	serverXML := func(attributes string) string {
		return "<Server><Service><Engine><Host name='a'" + attributes + "/></Engine></Service></Server>"
	}
	const (
		short, fails, skips = ` backgroundProcessorDelay="1"`, ` failCtxIfServletStartFails="true"`, ` deployIgnore="\.gatesync"`
		undeploys           = ` undeployOldVersions="true"`
		plain, timed        = "<Context/>", `<Context backgroundProcessorDelay="10"/>`
	)

	for _, c := range []struct{ poll, host, context, wantHost, wantContext string }{
		{"10s", fails + skips, timed, fails + skips, timed},
		{"10s", short + fails + skips, timed, fails, plain},
		{"1s", short + fails + skips, plain, short + skips, timed},
		{"1s", short + fails + skips, timed, short + fails + skips, timed},
		{"1s", short + fails + skips + undeploys, plain, short + fails + skips + undeploys, timed},
		{"1s", fails, plain, fails + short + skips, timed},
	} {
		n := installTunable(t, "", map[string]string{
			"conf/server.xml": serverXML(c.host), "conf/server.xml.before-poll": serverXML(""),
			"conf/context.xml": c.context, "conf/context.xml.before-poll": plain,
		})
		n.must("init", "--poll", c.poll)
		n.expect("conf/server.xml", serverXML(c.wantHost))
		n.expect("conf/context.xml", c.wantContext)
	}
}

func TestWithoutPollDoctorGivesTheCommand(t *testing.T) {
	for product, files := range map[string][2]string{"API Manager v2.6.0": {carbonFile, stockCarbon}, "": {
		"conf/server.xml", "<Server><Service><Engine><Host/></Engine></Service></Server>",
	}} {
		for _, flags := range [][]string{nil, {"--poll", "2s"}} {
			n := installTunable(t, product, map[string]string{files[0]: files[1]})
			n.must(append([]string{"init"}, flags...)...)

			want := 0
			if flags == nil {
				n.expect(files[0], files[1])
				want = 1
			}
			said := run(t, "doctor", "--json", "--data-dir", n.data).out
			if got := strings.Count(said, "gatesync up --gateway "+n.kind+"="+n.home+" --poll 1s"); got != want {
				t.Errorf("%s with %q: doctor gives the command %d times: %s", n.kind, flags, got, said)
			}
		}
	}
}

func TestPollThatIsRefusedChangesNothing(t *testing.T) {
	const server = "server=@/repository/deployment/server,"
	for _, c := range []struct{ carbon, flags, want string }{
		{stockCarbon, "--poll 0s", "must be positive"},
		{stockCarbon, "--poll 1500ms", "whole seconds"},
		{stockCarbon, "--poll 1m", "at most"},
		{stockCarbon, "--poll 1s --tree " + server + "storage=direct", "share a directory"},
		{stockCarbon, "--poll 1s --tree " + server + "standby=@/copy", "share a directory"},
		{"<Server>\n<Axis2Config></Server>", "--poll 1s", "carbon.xml cannot be edited: line 2"},
		{"", "--poll 1s", "has no " + carbonFile},
	} {
		files := map[string]string{}
		if c.carbon != "" {
			files[carbonFile] = c.carbon
		}
		n := installTunable(t, "API Manager v2.6.0", files)

		r := n.run(strings.Fields("init " + strings.ReplaceAll(c.flags, "@", n.home))...)
		if r.code == 0 || !strings.Contains(r.stderr, c.want) || system.Exists(n.data) {
			t.Errorf("%s: %+v, want %q and no node", c.flags, r, c.want)
		}
		n.expect(carbonFile, c.carbon)
	}

	if r := run(t, "init", "--gateway", "nginx", "--poll", "1s"); r.code != 2 || !strings.Contains(r.stderr, "--poll belongs to") {
		t.Errorf("for nginx: %+v", r)
	}
}

func TestTheStockPollReturnsOnASharedDirectory(t *testing.T) {
	n := installTunable(t, "API Manager v2.6.0", map[string]string{carbonFile: quickCarbon, carbonFile + ".before-poll": "first"})
	file := filepath.Join(n.home, carbonFile)
	if err := os.Chmod(file, 0o640); err != nil {
		t.Fatal(err)
	}

	n.must("init", "--poll", "15s", "--tree", "server="+n.home+"/repository/deployment/server,storage=direct")
	n.expect(carbonFile, strings.Replace(quickCarbon, ">1<", ">15<", 1))
	n.expect(carbonFile+".before-poll", "first")
	n.expect(carbonFile+".before-poll-2", quickCarbon)
	for _, path := range []string{file, file + ".before-poll-2"} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm() != 0o640 {
			t.Errorf("%s: %v, %v; want the mode 0640", path, info, err)
		}
	}

	if r := n.run("up", "--poll", "1s", "--dry-run"); r.code == 0 || !strings.Contains(r.stderr, "storage: direct") {
		t.Errorf("the existing node takes a short poll: %+v", r)
	}
}
