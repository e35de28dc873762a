package carbon

import (
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func TestProductOf(t *testing.T) {
	for _, c := range []struct {
		file, text string
		name, tree string
		log        Dialect
	}{
		{VersionFile, "WSO2 API Manager v2.6.0\n", "API Manager", "server", SynapseLog},
		{VersionFile, "\uFEFFWSO2 API Manager v4.2.0\r\n", "API Manager", "userstores", StoreLog},
		{VersionFile, "WSO2 API Manager", "API Manager", "server", SynapseLog},
		{VersionFile, "WSO2 Universal Gateway v4.7.0", "API Manager", "userstores", StoreLog},
		{VersionFile, "WSO2 Micro Integrator v4.6.0-beta", "Micro Integrator", "server", MicroIntegratorLog},
		{VersionFile, "WSO2 Enterprise Integrator v6.6.0", "Enterprise Integrator", "server", SynapseLog},
		{VersionFile, "WSO2 Identity Server v7.1.0", "Identity Server", "userstores", StoreLog},
		{VersionFile, "WSO2 API Manager Analytics v2.1.0", "", "server", UnknownLog},
		{updatesFile, "wso2am-acp-4.5.0", "API Manager", "userstores", StoreLog},
		{updatesFile, "wso2am-3.2.0", "API Manager", "server", SynapseLog},
		{"bin/micro-integrator.sh", "", "Micro Integrator", "server", MicroIntegratorLog},
		{"bin/wso2server.sh", "", "", "server", UnknownLog},
	} {
		p := ProductOf(kindtest.Install(t, map[string]string{c.file: c.text}))
		if p.Name != c.name || p.Trees[0].Name != c.tree || p.Log != c.log {
			t.Errorf("%s with %q: %q with the tree %s and the dialect %d", c.file, c.text, p.Name, p.Trees[0].Name, p.Log)
		}
	}
}

func TestTimers(t *testing.T) {
	const (
		manager = "WSO2 API Manager v2.6.0"
		micro   = "WSO2 Micro Integrator v4.6.0"
		coldXML = `<axisconfig name="A"><parameter locked='false' name='hotdeployment'> False </parameter></axisconfig>`
	)
	cold := StockTimers
	cold.HotDeployment = false

	for name, c := range map[string]struct {
		files map[string]string
		want  Timers
	}{
		"no settings": {map[string]string{VersionFile: manager}, StockTimers},
		"all three, as an editor on Windows saves them": {map[string]string{
			VersionFile: manager,
			"repository/conf/carbon.xml": "\uFEFF<?xml version='1.0' encoding='ISO-8859-1'?>\r\n<Server xmlns='urn:c'><Name>M\xfcller</Name>" +
				"<Axis2Config><!-- <DeploymentUpdateInterval>15</DeploymentUpdateInterval> -->\r\n" +
				"<DeploymentUpdateInterval>\r\n60 <!-- s --></DeploymentUpdateInterval></Axis2Config>" +
				"<MediationConfig><WorkerInterval>200</WorkerInterval></MediationConfig></Server>",
			"repository/conf/axis2/axis2.xml": `<axisconfig name="A"><parameter name="hotupdate.timeout">0</parameter></axisconfig>`,
		}, Timers{Write: 200 * time.Millisecond, Poll: time.Minute, HotDeployment: true}},
		"no numbers": {map[string]string{
			VersionFile: manager,
			"repository/conf/carbon.xml": "<Server><Axis2Config><DeploymentUpdateInterval>3s</DeploymentUpdateInterval></Axis2Config>" +
				"<MediationConfig><WorkerInterval>-1</WorkerInterval></MediationConfig></Server></Server>",
		}, StockTimers},
		"off in axis2.xml": {map[string]string{VersionFile: manager, "repository/conf/axis2/axis2.xml": coldXML}, cold},
		"off in deployment.toml": {map[string]string{
			VersionFile: micro, "conf/deployment.toml": "\uFEFF[ server ] # main\r\nhostname = \"a#b\"\r\nhot_deployment=\"false\" # image\r\n",
		}, cold},
		"off in an inline table": {map[string]string{VersionFile: micro, "conf/deployment.toml": "server = { hot_deployment = false }"}, cold},
		"off by a dotted key":    {map[string]string{VersionFile: micro, "conf/deployment.toml": "server.hot_deployment = false"}, cold},
		"off only in a comment, a text, another table and a file that is rendered again": {map[string]string{
			VersionFile: micro, "conf/axis2/axis2.xml": coldXML,
			"conf/deployment.toml": "[server]\n# hot_deployment = false\nnote = '''\nhot_deployment = false\n'''\n" +
				"[server.blocking]\nhot_deployment = false\n",
		}, StockTimers},
		"off by a variable": {map[string]string{
			VersionFile: micro, "conf/axis2/axis2.xml": coldXML, "conf/deployment.toml": "[server]\nhot_deployment = \"$env{HOT}\"\n",
		}, cold},
	} {
		home := kindtest.Install(t, c.files)
		if got := ProductOf(home).SettingsIn(home).Timers(); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
