package tomcat

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func TestATreeHasTheConnectorsOfItsOwnService(t *testing.T) {
	base := kindtest.Install(t, map[string]string{"conf/server.xml": `<Server>
		<Service><Connector port="81"/><Engine name="Shop"><Host name="localhost"/></Engine></Service>
		<Service><Connector port="82"/><Engine name="Office"><Host name="localhost" appBase="office"/></Engine></Service>
	</Server>`})
	m := runIn(t, base)

	for tree, want := range map[string]string{"webapps": "Shop http://127.0.0.1:81/", "office": "Office http://127.0.0.1:82/"} {
		found := findInstallation(m, []string{base + "/" + tree}, installation{})
		if got := fmt.Sprintf("%s %v", found.conf.engine, found.loopbackURL()); got != want {
			t.Errorf("%s has %q, want %q: %v", tree, got, want, found.err)
		}
	}
	if ports := (Gateway{}).PortsOf([]string{"-Dcatalina.base=" + base}); !slices.Equal(ports, []int{81, 82}) {
		t.Errorf("the process has the ports %v", ports)
	}

	p, err := Gateway{}.Find(t.Context(), m, base, kind.Options{DryRun: true})
	if err != nil || !strings.Contains(fmt.Sprint(p.Notes), "other hosts") {
		t.Errorf("the set-up does not tell of the second Service: %v, %v", p.Notes, err)
	}
}

func TestAnAppBaseWithTomcatsOwnFilesIsRefused(t *testing.T) {
	for attribute, isRefused := range map[string]bool{
		`appBase=""`: true, `appBase="."`: true, `appBase="${catalina.base}"`: true, `appBase=".."`: true, `appBase="/"`: true,
		``: false, `appBase="apps"`: false, `appBase="../apps"`: false,
	} {
		serverXML := `<Server><Service><Engine><Host ` + attribute + `/></Engine></Service></Server>`
		base := kindtest.Install(t, map[string]string{"conf/server.xml": serverXML})

		_, err := Gateway{}.Find(t.Context(), runIn(t, base), base, kind.Options{DryRun: true})
		if (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), "own settings") {
			t.Errorf("<Host %s> gives the error %v", attribute, err)
		}
	}
}

func TestAFileWithoutAHostIsRefused(t *testing.T) {
	base := kindtest.Install(t, map[string]string{"conf/server.xml": `<Server><Service><Engine/></Service></Server>`})

	_, err := Gateway{}.Find(t.Context(), runIn(t, base), base, kind.Options{DryRun: true})
	if !strings.HasSuffix(fmt.Sprint(err), "it has no Host") {
		t.Errorf("the error is %v", err)
	}
}
