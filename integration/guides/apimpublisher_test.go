package guides

import (
	"fmt"
	"os"
	"time"

	"github.com/gatesync/gatesync/integration/gateways/synapse"
	"github.com/gatesync/gatesync/internal/kinds/wso2/carbon"
)

// This file makes the calls with which the Publisher of 3.0.0 gives an API and its parts to a gateway, in their order.
// Each method that returns a script makes calls to the host's own product.

const (
	gatewayAdminNamespace = "http://service.gateway.apimgt.carbon.wso2.org"
	// stockWrite is the time between two writes of what the Publisher has changed.
	stockWrite = 5 * time.Second
	// publisherPause stands for the Publisher's own work between two calls.
	publisherPause = "sleep 0.2\n"
)

// publishedAPI is an API with two endpoints and perhaps a mediation policy. It needs no token.
type publishedAPI struct {
	name    string
	backend int    // the endpoints lead to the API that answers with this version
	timeout string // of the endpoints, in milliseconds
	policy  int    // unless 0, a policy answers with this version, in place of the backend
	typo    bool   // the policy has an unknown mediator

	isInline bool // the endpoints are in the API's own file, as on 2.1.0
}

func newAPI(name string) publishedAPI {
	return publishedAPI{name: name, backend: 1, timeout: "30000", isInline: hasInlineEndpoints()}
}

// hasInlineEndpoints reports whether the product under test is 2.1.0, whose admin service has no calls for endpoints.
func hasInlineEndpoints() bool { return carbon.VersionOf(os.Getenv("GATESYNC_APIM")) == "2.1.0" }

func (a publishedAPI) url() string { return "http://127.0.0.1:8280/" + a.name + "/1" }

// answer is what clients get while a gateway has all parts.
func (a publishedAPI) answer() string {
	if a.policy != 0 {
		return version(a.policy)
	}
	return version(a.backend)
}

func (a publishedAPI) endpoint(kind string) string { return a.name + "--v1_API" + kind + "Endpoint" }

// partFile returns the file of a part beside the API's own: an endpoint, or else the policy.
func (a publishedAPI) partFile() string {
	if a.isInline {
		return apimServer + "/synapse-configs/default/sequences/admin--" + a.name + "_v1--In.xml"
	}
	return apimServer + "/synapse-configs/default/endpoints/" + a.endpoint("production") + ".xml"
}

// withPart returns the API with a policy, if it has no other part. Clients get the same answer.
func (a publishedAPI) withPart() publishedAPI {
	if a.isInline {
		a.policy = a.backend
	}
	return a
}

func (a publishedAPI) policyName() string { return "admin--" + a.name + ":v1--In" }

func (a publishedAPI) create() string {
	return a.saveItself("addApi") + a.addEndpoints() + a.addPolicy()
}

func (a publishedAPI) update() string {
	return a.saveItself("updateApi") + a.removeEndpoints() + a.addEndpoints() + a.removePolicy() + a.addPolicy()
}

func (a publishedAPI) delete() (script string) {
	if !a.isInline {
		script += gatewayCall("deleteEndpoint", element("endpointName", a.endpoint("production")))
		script += gatewayCall("deleteEndpoint", element("endpointName", a.endpoint("sandbox")))
	}
	script += gatewayCall("deleteApi", element("apiProviderName", "admin")+element("apiName", a.name)+element("version", "1"))
	return script + a.removePolicy()
}

// saveItself saves the API without its parts. It does not name its policy: the handler finds that by the API's name.
func (a publishedAPI) saveItself(operation string) string {
	config := fmt.Sprintf(`<api %[1]s name="%[2]s" context="/%[2]s"><resource methods="GET" faultSequence="fault"><inSequence>
		<filter source="$ctx:AM_KEY_TYPE" regex="SANDBOX">
			<then><send>%[3]s</send></then><else><send>%[4]s</send></else></filter>
		</inSequence><outSequence><send/></outSequence></resource>
		<handlers><handler class="org.wso2.carbon.apimgt.gateway.handlers.ext.APIManagerExtensionHandler"/></handlers></api>`,
		synapse.Namespace, a.name, a.target("sandbox"), a.target("production"))
	return publisherSave(operation, a.name, config) + publisherPause
}

// target returns the element with which the API's file sends to an endpoint.
func (a publishedAPI) target(kind string) string {
	if a.isInline {
		return fmt.Sprintf(`<endpoint><http uri-template="http://127.0.0.1:8280/backend%d"/></endpoint>`, a.backend)
	}
	return `<endpoint key="` + a.endpoint(kind) + `"/>`
}

func (a publishedAPI) removeEndpoints() string {
	if a.isInline {
		return ""
	}
	return gatewayCall("removeEndpointsToUpdate",
		element("apiName", a.name)+element("apiVersion", "1")+element("tenantDomain", "carbon.super"))
}

func (a publishedAPI) addEndpoints() (script string) {
	if a.isInline {
		return ""
	}
	for _, kind := range []string{"production", "sandbox"} {
		script += gatewayCall("addEndpoint", element("endpointData", fmt.Sprintf(
			`<endpoint %s name="%s"><http uri-template="http://127.0.0.1:8280/backend%d">
			<timeout><duration>%s</duration><responseAction>fault</responseAction></timeout></http></endpoint>`,
			synapse.Namespace, a.endpoint(kind), a.backend, a.timeout)))
	}
	return script
}

// removePolicy asks first, as the Publisher does, because a failed save may have removed the policy.
func (a publishedAPI) removePolicy() string {
	if a.policy == 0 {
		return ""
	}

	name := element("sequenceName", a.policyName())
	ask := adminCall("APIGatewayAdmin", "isExistingSequence", gatewayAdminNamespace, name)
	return "exists=$(" + ask + ")\nif [[ $exists = *'>true<'* ]]; then\n" + gatewayCall("deleteSequence", name) + "fi\n"
}

func (a publishedAPI) addPolicy() string {
	if a.policy == 0 {
		return ""
	}
	mediators := synapse.Answer(a.policy)
	if a.typo {
		mediators = `<heder name="X-Checked" value="yes" scope="transport"/>` + mediators
	}
	sequence := fmt.Sprintf(`<sequence %s name="%s">%s</sequence>`, synapse.Namespace, a.policyName(), mediators)
	return gatewayCall("addSequence", element("sequence", sequence))
}

func gatewayCall(operation, arguments string) string {
	return adminCall("APIGatewayAdmin", operation, gatewayAdminNamespace, arguments) + publisherPause
}

// element returns an argument of an admin call.
func element(name, text string) string {
	return "<" + name + "><![CDATA[" + text + "]]></" + name + ">"
}
