package tomcat

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
	"github.com/gatesync/gatesync/internal/kinds/system"
)

func TestUndeployOldVersionsIsWarnedOf(t *testing.T) {
	for attributes, harms := range map[string]bool{
		`undeployOldVersions="true"`:                    true,
		`undeployOldVersions="${tidy}"`:                 true,
		`undeployOldVersions="false"`:                   false,
		`undeployOldVersions="true" autoDeploy="false"`: false,
		``: false,

		`/><Host name="second" undeployOldVersions="true"`:                 true,
		`/><Host name="second" undeployOldVersions="true" appBase="other"`: false,
	} {
		base := kindtest.Install(t, map[string]string{
			"conf/server.xml":          "<Server><Service><Engine><Host " + attributes + "/></Engine></Service></Server>",
			"conf/catalina.properties": "tidy = True\r\n",
		})
		m := system.Machine{Environ: []string{"PATH=" + base}, Proc: base}
		p, err := Gateway{}.Find(t.Context(), m, base, kind.Options{DryRun: true})
		if err != nil {
			t.Fatal(err)
		}

		for who, said := range map[string]string{
			"the plan": fmt.Sprint(p.Warnings), "the advice": fmt.Sprint(Gateway{}.Advise(t.Context(), m, p.Trees[0])),
		} {
			if strings.Contains(said, `set undeployOldVersions="false"`) != harms {
				t.Errorf("with %s, %s says %s", attributes, who, said)
			}
		}
	}
}
