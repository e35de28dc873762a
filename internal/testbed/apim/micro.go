package apim

import (
	"path"
	"strings"
	"time"
)

// This file has Micro Integrator's deployer of CARs. No line announces a CAR, and only a refusal names its file.

const (
	microInitializer = "org.wso2.micro.integrator.initializer."
	cappDeployer     = microInitializer + "deployment.application.deployer.CappDeployer"
)

// deployCapp returns how long the deployer is busy with a CAR.
func (g *Gateway) deployCapp(t *tenant, name, content string) time.Duration {
	t.slow = func() { g.endCapp(name, content) }
	if strings.Contains(content, Slow) {
		return slowTime
	}
	t.endSlow()
	return 0
}

func (t *tenant) endSlow() {
	if end := t.slow; end != nil {
		t.slow = nil
		end()
	}
}

func (g *Gateway) endCapp(name, content string) {
	application, fault := NameIn(content), faultOf(name, content)
	if fault == "" {
		g.run(name, content)
		g.log(name, "INFO", cappDeployer, "Successfully Deployed Carbon Application : "+application+"{super-tenant}")
		return
	}

	delete(g.loaded, name)
	g.log(name, "ERROR", cappDeployer, "Error occurred while deploying the Carbon application: "+path.Base(name)+
		". Reverting successfully deployed artifacts in the CApp.", fault)
	g.logCappUndeployed(name, application)
}

func (g *Gateway) undeployCapp(name string) {
	if _, runs := g.running[name]; !runs {
		g.log(name, "INFO", cappDeployer, "Undeploying Faulty Carbon Application On : "+g.disk.Path(name))
		return
	}
	g.logCappUndeployed(name, g.nameOf(name))
}

func (g *Gateway) logCappUndeployed(name, application string) {
	g.log(name, "INFO", cappDeployer, "Undeploying Carbon Application : "+application+"...")
	g.log(name, "INFO", cappDeployer, "Successfully undeployed Carbon Application : "+application+"{super-tenant}")
}
