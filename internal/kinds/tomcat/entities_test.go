package tomcat

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/gatesync/gatesync/internal/kinds/artifact"
	"github.com/gatesync/gatesync/internal/kinds/kind"
	"github.com/gatesync/gatesync/internal/kinds/kindtest"
)

func serverWithEntities(declarations, hosts string) string {
	return `<?xml version="1.0"?><!DOCTYPE Server [` + declarations + `]><Server><Service><Engine>` + hosts + `</Engine></Service></Server>`
}

func TestADocBaseInAnEntityStays(t *testing.T) {
	const (
		context = `<Context path="/store" docBase="shop.war"/>`
		host    = `<Host name="localhost">&part;</Host>`
		inFile  = `<!ENTITY part SYSTEM "part.xml">`
	)
	for name, c := range map[string]struct {
		declarations, hosts, part string
		stays                     bool
	}{
		"a file":          {inFile, host, `<?xml version="1.0" encoding="UTF-8"?><!-- the shop -->` + context, true},
		"an address":      {`<!ENTITY part SYSTEM 'file://${catalina.base}/conf/part.xml'>`, host, context, true},
		"a whole Host":    {inFile, `&part;`, `<Host name="localhost">` + context + `</Host>`, true},
		"a nested value":  {inFile + `<!ENTITY app "shop.war">`, host, `<Context path="/store" docBase="&app;"/>`, true},
		"a cycle":         {inFile, host, context + `&part;`, true},
		"only a comment":  {inFile, `<Host name="localhost"><!-- &part; --></Host>`, context, false},
		"another docBase": {inFile, host, `<Context path="/store" docBase="/srv/shop"/>`, false},
	} {
		s := newSite(t)
		write(t, s.base+"/conf/server.xml", serverWithEntities(c.declarations, c.hosts))
		write(t, s.base+"/conf/part.xml", c.part)

		if got := s.follower.Keeps(artifact.Removal{Path: "shop.war"}); got != c.stays {
			t.Errorf("%s: the WAR stays: %t, want %t", name, got, c.stays)
		}
	}
}

func TestTheSetUpNamesAnEntityThatItCannotReadOrEdit(t *testing.T) {
	const host = `<Host name="localhost"/>`
	find := func(hosts, included string, poll time.Duration) (kind.Plan, error) {
		files := map[string]string{"conf/server.xml": serverWithEntities(`<!ENTITY hosts SYSTEM "hosts.xml">`, hosts), "webapps/.keep": ""}
		if included != "" {
			files["conf/hosts.xml"] = included
		}
		base := kindtest.Install(t, files)
		return Gateway{}.Find(t.Context(), runIn(t, base), base, kind.Options{DryRun: true, Poll: poll})
	}

	if _, err := find("&hosts;", "", 0); !strings.Contains(fmt.Sprint(err), "the XML entity hosts") {
		t.Errorf("a Host in a missing file gives the error %v", err)
	}
	if p, err := find(host+"&hosts;", "", 0); err != nil || !strings.Contains(fmt.Sprint(p), "the XML entity hosts") {
		t.Errorf("a Host beside a missing file gives the plan %v and the error %v", p, err)
	}
	if _, err := find("&hosts;", host, time.Second); !strings.Contains(fmt.Sprint(err), "is in an XML entity") {
		t.Errorf("--poll for a Host in an entity gives the error %v", err)
	}
	if p, err := find("&hosts;"+host, `<Host name="other" appBase="other"/>`, time.Second); err == nil {
		t.Errorf("--poll for the default Host in an entity gives the edits %v", p.Tuning)
	}
	if p, err := find(host+"&hosts;", `<Host name="other" appBase="other"/>`, time.Second); err != nil || !changes(p.Tuning, ignoreAttribute) {
		t.Errorf("--poll for a Host beside an entity gives the edits %v and the error %v", p.Tuning, err)
	}
}
