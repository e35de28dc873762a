package integration

import (
	"errors"
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestTheRevertButtonRepairsBrokenGateways(t *testing.T) {
	t.Parallel()
	c := authorsFirst(t, 2)
	n := c.nodes[1]
	if a := c.nodes[0].publishSite("BAD", "--rollout", "off"); a.code != 1 {
		t.Fatalf("publish: %+v", a)
	}
	n.waitForStatus(time.Minute, "broke 2 of 2 gateways")

	jar, jarErr := cookiejar.New(nil)
	link, err := url.Parse(strings.TrimSpace(n.must("open")))
	if err := errors.Join(err, jarErr); err != nil {
		t.Fatal(err)
	}
	browser := &http.Client{Jar: jar}
	defer browser.CloseIdleConnections()
	read := func(res *http.Response, err error) string {
		if err != nil {
			return err.Error()
		}
		defer res.Body.Close()
		body, err := io.ReadAll(res.Body)
		return fmt.Sprint(string(body), err)
	}
	find := func(address, pattern string) (groups []string) {
		eventually(t, time.Minute, "the page has "+pattern, func() error {
			page := read(browser.Get(address))
			if groups = regexp.MustCompile(pattern).FindStringSubmatch(page); groups == nil {
				return errors.New(page)
			}
			return nil
		})
		return groups
	}
	button := "http://" + link.Host + html.UnescapeString(find(link.String(), `href="([^"]*/act/revert[^"]*)">Revert revision`)[1])
	form := find(button, `name="token" value="([^"]+)".*name="preview" value="([^"]+)"`)
	page := read(browser.PostForm(button, url.Values{"token": {html.UnescapeString(form[1])}, "preview": {form[2]}}))
	if !strings.Contains(page, "is committed, and undoes") {
		t.Fatal(page)
	}
	for _, n := range c.nodes {
		eventually(t, time.Minute, n.name+" loads the earlier site", func() error { return checkFile(n.gatewayDir(), "loaded", "good") })
	}
}
