package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gatesync/gatesync/config"
	"github.com/gatesync/gatesync/internal/fsuser"
)

const (
	// wso2DeployDelay is the time between two scans of WSO2's deployer, and a margin.
	wso2DeployDelay = 20 * time.Second
	// wso2CheckTimeout leaves time to read some ten thousand artifacts.
	wso2CheckTimeout = time.Minute
	// wso2ServerDir is the tree of the super tenant, below the product's directory.
	wso2ServerDir = "repository/deployment/server"
	// wso2TenantsDir has the other tenants, and wso2RegistryDir the registry of Micro Integrator.
	wso2TenantsDir  = "repository/tenants"
	wso2RegistryDir = "registry"
	// microIntegratorOffset is the port offset of a Micro Integrator whose settings name none.
	microIntegratorOffset = "10"
)

// wso2Facts describe an installed WSO2 product. The text of a missing file is empty.
type wso2Facts struct {
	home                                string
	versionTxt, startScript             string
	deploymentTOML, carbonXML, axis2XML string
	args                                []string // of its running processes
	owner                               string
	micro                               bool // it is Micro Integrator
	hasSynapse                          bool
	endpoints                           []endpoint
}

// findWSO2 plans for the product in home, or for the one that runs.
func (m Machine) findWSO2(ctx context.Context, home string, o Options) (Plan, error) {
	const hint = "name the directory of API Manager, like --gateway wso2=/opt/apim"
	running := map[string][]string{}
	for _, args := range m.processes() {
		if dir := property(args, "carbon.home"); filepath.IsAbs(dir) {
			running[resolved(dir)] = append(running[resolved(dir)], args...)
		}
	}
	home = cmp.Or(home, m.Getenv("CARBON_HOME"))
	if home == "" && len(running) == 1 {
		home = slices.Collect(maps.Keys(running))[0]
	}
	if !filepath.IsAbs(home) {
		return Plan{}, errors.New(hint)
	}
	server := filepath.Join(home, wso2ServerDir)
	if !exists(server) {
		return Plan{}, fmt.Errorf("%s has no %s: %s", home, wso2ServerDir, hint)
	}
	read := func(name string) string { return contentOf(filepath.Join(home, name)) }
	withoutComments := func(name string) string { return regexp.MustCompile(`(?s)<!--.*?-->`).ReplaceAllString(read(name), "") }
	conf := "repository/conf/"
	if exists(filepath.Join(home, "conf/carbon.xml")) || exists(filepath.Join(home, "conf/deployment.toml")) {
		conf = "conf/" // of the integrators
	}
	version := read("bin/version.txt") + read("updates/product.txt")
	f := wso2Facts{
		home: home, versionTxt: version,
		startScript: cmp.Or(read("bin/integrator.sh"), read("bin/micro-integrator.sh"), read("bin/wso2server.sh")),
		micro: strings.Contains(version, "Micro Integrator") || exists(filepath.Join(home, "bin/micro-integrator.sh")) &&
			!exists(filepath.Join(home, "bin/integrator.sh")),
		deploymentTOML: read(conf + "deployment.toml"), carbonXML: withoutComments(conf + "carbon.xml"),
		axis2XML: withoutComments(conf + "axis2/axis2.xml"), args: running[resolved(home)],
		owner: ownerOf(server), hasSynapse: exists(filepath.Join(server, "synapse-configs")),
	}
	f.endpoints = endpoints(ctx, f.urls(), o)
	p, err := planWSO2(f, o)
	for _, t := range p.Trees {
		if exists(t.Path) && t.Hooks.Check != "" {
			p.warnOfCheck(fsuser.Try(t.Path, func() error { return ProbeSynapseIn(nil, t.Path) }))
		}
		if _, onNFS := fsuser.TreeOnNFS(t.Path, t.Preset, t.Ignore); onNFS {
			p.note("tree %s is on NFS, so the gateway loses its files with the file server; to switch to a local copy then, "+
				"give the tree a `standby` directory (docs/shared-mounts.md)", t.Name)
		}
	}
	return p, err
}

// property returns the value of a Java system property, "true" for one without a value, or "".
func property(args []string, name string) (value string) {
	for _, arg := range args {
		if key, v, _ := strings.Cut(arg, "="); key == "-D"+name {
			value = cmp.Or(strings.Trim(v, `"'`), "true")
		}
	}
	return value
}

// property returns a system property of the running product, or else of its start script.
func (f wso2Facts) property(name string) string {
	if len(f.args) > 0 {
		return property(f.args, name)
	}
	return property(strings.Fields(regexp.MustCompile(`(?m)^\s*#.*`).ReplaceAllString(f.startScript, "")), name)
}

// tomlTable returns the lines of a table, and reports whether the file has it.
func tomlTable(toml, name string) (lines string, found bool) {
	parts := regexp.MustCompile(`(?m)^\s*\[`+regexp.QuoteMeta(name)+`\]`).Split(toml, 2)
	if len(parts) < 2 {
		return "", false
	}
	return regexp.MustCompile(`(?m)^\s*\[`).Split(parts[1], 2)[0], true
}

// urls returns URLs of the gateway's HTTP port. deployment.toml comes before the XML files, which are rendered from it.
func (f wso2Facts) urls() []string {
	number := func(table, key string) string {
		lines, _ := tomlTable(f.deploymentTOML, table)
		return submatch(`(?m)^\s*`+key+`\s*=\s*["']?(\d+)`, lines)
	}
	receiver := submatch(`(?s)<transportReceiver\s+name="http"(.*?)</transportReceiver>`, f.axis2XML)
	port, _ := strconv.Atoi(cmp.Or(number("transport.passthru_http.listener.parameters", "port"),
		number("transport.http", `listener\.port`),
		submatch(`name="port"[^>]*>\s*(\d+)`, receiver), "8280"))
	rendered := submatch(`<Offset>\s*(\d+)`, f.carbonXML)
	if f.micro {
		rendered = cmp.Or(rendered, microIntegratorOffset)
	}
	offset, _ := strconv.Atoi(cmp.Or(f.property("portOffset"), number("server", "offset"), rendered))
	return []string{localURL(false, "", strconv.Itoa(port+offset), "/services/Version"),
		localURL(false, "", strconv.Itoa(port+offset), "/")}
}

func planWSO2(f wso2Facts, o Options) (Plan, error) {
	const number = `(\d+\.\d+\.\d+)`
	p := Plan{Kind: "wso2", Dir: f.home}
	p.Version = cmp.Or(submatch(number, f.versionTxt), submatch(`<Version>\s*`+number, f.carbonXML),
		submatch(`wso2am-`+number, filepath.Base(f.home)))
	otherProduct := f.micro || regexp.MustCompile(`Integrator|Service Bus|Identity Server`).MatchString(f.versionTxt)
	major, _ := strconv.Atoi(submatch(`^(\d+)`, p.Version))
	_, fromDatabase := tomlTable(f.deploymentTOML, "apim.sync_runtime_artifacts.gateway")
	switch {
	case major >= 4 && !otherProduct:
		return Plan{}, fmt.Errorf("API Manager %s gets its APIs from the control plane and not from files, "+
			"so gatesync cannot replicate them; to share tenants and user stores, use --tree tenants=%s,preset=wso2 and a --tree for userstores",
			p.Version, filepath.Join(f.home, wso2TenantsDir))
	case fromDatabase:
		p.warn("deployment.toml has [apim.sync_runtime_artifacts.gateway], " +
			"so APIs come from the database and gatesync does not replicate them")
	case p.Version == "":
		p.note("the version is unknown; API Manager deploys APIs from files up to 3.2")
	}
	if profile := f.property("profile"); profile != "" && !slices.Contains([]string{"default", "true"}, profile) &&
		!otherProduct && !strings.Contains(profile, "gateway") && !strings.Contains(profile, "$") {
		p.warn("this node has the profile %s, and only gateways may share synapse-configs: "+
			"its profile script deletes files there, and the gateways would lose them too", profile)
	} else if !f.hasSynapse {
		p.warn("%s has no synapse-configs: only gateways may share that directory, not key managers or traffic managers", wso2ServerDir)
	}
	if worker := f.property("workerNode"); worker != "" && !strings.EqualFold(worker, "false") {
		p.Role = config.WSO2Worker
	}
	hooks := config.Hooks{
		Check: command(o.Program, "probe", "synapse", config.CopyDir), Timeout: config.Duration(wso2CheckTimeout),
		Health: p.healthHook(f.endpoints, o), HealthAfter: config.Duration(wso2DeployDelay),
	}
	p.Trees = []config.Tree{
		{Name: "server", Path: filepath.Join(f.home, wso2ServerDir), Preset: "wso2", Owner: o.owner(f.owner), Hooks: hooks},
		{Name: "tenants", Path: filepath.Join(f.home, wso2TenantsDir), Preset: "wso2", Owner: o.owner(f.owner), Hooks: hooks},
	}
	if f.micro { // it has no tenants, and a registry has files of any kind
		registry := p.Trees[1]
		registry.Name, registry.Path, registry.Hooks.Check = "registry", filepath.Join(f.home, wso2RegistryDir), ""
		p.Trees, p.Optional = p.Trees[:1], []config.Tree{WithSafeguards(registry)}
		p.note("the registry is replicated only if the cluster has that tree, or with --tree registry=%s, "+
			"because each node's deployer writes and removes its own resources there", registry.Path)
	}
	p.note("there is no apply hook, because WSO2 deploys changed files itself")
	return p, nil
}

// WithOptional adds Micro Integrator's registry to the plan if it is among some trees. These may be in an earlier installation.
func (p Plan) WithOptional(trees []config.Tree) Plan {
	isRegistry := func(t config.Tree) bool {
		home, ok := strings.CutSuffix(t.Path, "/"+wso2RegistryDir)
		return indexOfPath(p.Optional, t.Path) >= 0 || ok && indexOfPath(trees, filepath.Join(home, wso2ServerDir)) >= 0
	}
	if len(p.Optional) > 0 && slices.ContainsFunc(trees, isRegistry) {
		p.Trees, p.Optional = slices.Concat(p.Trees, p.Optional), nil
	}
	return p
}
