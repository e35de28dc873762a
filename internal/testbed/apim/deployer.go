package apim

import (
	"maps"
	"slices"
	"time"
)

// This file has the deployer. A poll lists all files first, and then reads the changed ones in turn.

// load reads a tenant's whole configuration. The deployer then tries the CARs, and the files that have failed.
func (g *Gateway) load(dir string) {
	t := &tenant{dir: dir, times: g.list(dir), wakeAt: g.now.Add(g.settings.Poll)}
	g.tenants[dir] = t
	if g.settings.Identity { // it has no Synapse
		for _, name := range inOrder(t.times) {
			g.deploy(t, name)
		}
		return
	}

	place := "artifact repository at : " + g.disk.Path(dir+"/synapse-configs/default")
	g.log(dir, "INFO", synapse+"config.xml.MultiXMLConfigurationBuilder", "Building synapse configuration from the synapse "+place)

	var left []string
	for _, name := range inOrder(t.times) {
		content, _ := g.read(name)
		if isCAR(name) || isStore(name) || g.faultHere(name, content) != "" {
			left = append(left, name)
			continue
		}
		g.run(name, content)
		g.track(name, "added to")
		g.unrequested[name] = g.settings.Enterprise && isProxy(name)
	}
	g.log(dir, "INFO", synapse+"config.SynapseConfigurationBuilder", "Loaded Synapse configuration from the "+place)

	for _, name := range left {
		g.deploy(t, name)
		t.endDeployment()
	}
}

// work does the deployer's next step, and returns how long that takes.
func (g *Gateway) work(t *tenant) time.Duration {
	switch {
	case g.settings.NoHotDeployment:
		return time.Hour
	case t.deploying != nil:
		t.endDeployment()
	case t.restoring != "":
		g.write(t.restoring, Reprint)
		g.logRestored(t.restoring)
		t.restoring = ""
	case len(t.queue) > 0:
		name := t.queue[0]
		t.queue = t.queue[1:]
		return g.deploy(t, name)
	case t.polling:
		t.polling = false
		return g.settings.Poll
	default:
		g.beginPoll(t)
		if slices.ContainsFunc(t.queue, isCAR) {
			return carGap
		}
	}
	return 0
}

func (g *Gateway) beginPoll(t *tenant) {
	before := t.times
	t.times = g.list(t.dir)
	t.polling = true
	t.polls++
	for _, name := range slices.Backward(inOrder(before)) {
		_, exists := t.times[name]
		switch {
		case exists, g.stuck[name], g.updating[name]:
		case g.unlinked[name]:
			g.unloaded[name] = true
		case g.hasOtherPath(name):
			g.unlisted[name] = true
		default:
			g.undeploy(name)
			delete(g.loaded, name)
		}
	}
	maps.DeleteFunc(g.unlinked, func(name string, _ bool) bool { return tenantOf(name) == t.dir })

	for _, name := range inOrder(t.times) {
		if t.times[name].Equal(before[name]) {
			continue
		}
		t.queue = append(t.queue, name)
		if _, known := before[name]; known && isCAR(name) {
			g.undeploy(name)
		}
		if _, runs := g.running[name]; runs && kindOf(name).dir != "" && !g.skips[name] {
			g.updating[name] = true
		}
	}
}

func (g *Gateway) undeploy(name string) {
	switch _, runs := g.running[name]; {
	case isCAR(name):
		g.undeployCAR(name)
	case isStore(name):
		g.undeployStore(name)
	case runs:
		g.logUndeployed(name)
	}
	delete(g.running, name)
	g.overtake(name)
}

// deploy reads one file, and returns how long the deployer then sleeps.
func (g *Gateway) deploy(t *tenant, name string) time.Duration {
	if g.skips[name] {
		delete(g.skips, name)
		delete(g.unloaded, name)
		return 0
	}
	delete(g.updating, name)
	content, exists := g.read(name)
	switch {
	case !exists && isCAR(name):
		g.failToExtract(name, "java.io.FileNotFoundException: "+g.disk.Path(name)+" (No such file or directory)")
	case !exists:
	case isCAR(name) && IsCutOff(content):
		g.failToExtract(name, "java.util.zip.ZipException: zip END header not found")
	case isCAR(name):
		return g.deployCAR(t, name, content)
	case isStore(name):
		g.deployStore(name, content)
	case g.shadowed[name]:
		return g.deployShadowed(t, name, content)
	default:
		return g.deploySynapse(t, name, content)
	}
	return 0
}

// deployShadowed refuses an endpoint whose name a local entry has. The file's next change counts as an update, which ends the poll.
func (g *Gateway) deployShadowed(t *tenant, name, content string) time.Duration {
	reason := "Duplicate endpoint definition for key : " + NameIn(content)
	if !g.refused[inTenantOf(name, NameIn(content))] {
		g.refuse(name, content)
		g.log(name, "ERROR", synapse+"config.SynapseConfiguration", reason)
		g.logFailed(name, "Deployment", synapseException+reason)
		return 0
	}

	delete(g.shadowed, name)
	g.run(name, content)
	g.logDeployed(name, true)
	g.logPollFailed(name, "java.lang.NullPointerException")
	t.queue = nil
	return g.settings.Pause
}

// hasAPIOf reports whether another file of a tenant runs the API that a new one defines.
func (g *Gateway) hasAPIOf(name, content string) bool {
	for other, running := range g.running {
		isNeighbour := kindOf(name).dir == "api" && kindOf(other).dir == "api" && tenantOf(other) == tenantOf(name)
		if isNeighbour && NameIn(running) == NameIn(content) && NameIn(content) != "" {
			return true
		}
	}
	return false
}

// deploySynapse loads a loose artifact, and returns how long the deployer then sleeps.
func (g *Gateway) deploySynapse(t *tenant, name, content string) time.Duration {
	_, runs := g.running[name]
	isDuplicate := g.stuck[name] || g.unlisted[name] || g.hasOtherPath(name)
	delete(g.unlisted, name)
	isUpdate := runs && !isDuplicate
	fault := g.faultHere(name, content)
	if fault == "" && isDuplicate {
		fault = synapseException + "Duplicate resource definition by the name: " + g.nameOf(name)
	}

	if fault == "" && !runs && g.hasAPIOf(name, content) {
		fault = synapseException + "Duplicate resource definition by the name: " + NameIn(content)
	}

	k := kindOf(name)
	switch {
	case fault == "":
		g.run(name, content)
		g.logDeployed(name, isUpdate)
		delete(g.unrequested, name)
		if isUpdate && k.slow {
			return g.settings.Pause
		}
	case !isUpdate:
		g.refuse(name, content)
		g.logFailed(name, "Deployment", fault)
	case k.slow && fault != malformed:
		g.stuck[name] = true
		g.logPollFailed(name, fault)
		t.queue = nil
	default:
		g.logFailed(name, "Update", fault)
		g.log(name, "INFO", abstractDeployer, "Restoring the existing artifact into the file : "+g.disk.Path(name))
		t.restoring = name
		return restoreTime
	}
	return 0
}
