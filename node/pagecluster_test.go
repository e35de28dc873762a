package node

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"regexp"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/node/local"
	pb "github.com/gatesync/gatesync/proto/gatesync/v1"
)

//test:medium
func TestPageShowsAConflictOfAnotherNode(t *testing.T) {
	t.Parallel()
	g := trio(t)
	g[0].write("a.xml", "first\n")
	waitForFile(t, "a.xml", "first\n", g[:]...)
	g[0].stop()
	g[0].cfg.HTTP = "127.0.0.1:0"
	g[0].run()
	g[2].stop()
	g[2].write("a.xml", "the loser\n")
	g[0].write("a.xml", "the winner\n")
	waitForFile(t, "a.xml", "the winner\n", g[1])
	g[2].run()

	conn, err := local.Dial(t.Context(), g[0].cfg.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	opened, err := pb.NewPageClient(conn).OpenPage(t.Context(), &pb.OpenPageRequest{SessionNs: int64(patience)})
	if err != nil {
		t.Fatal(err)
	}
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	// read waits until a document has some texts, and returns it.
	read := func(link string, wants ...string) (body string) {
		t.Helper()
		eventually(t, func() error {
			res, err := client.Get("http://" + opened.GetAddress() + link)
			if err != nil {
				return err
			}
			defer res.Body.Close()
			b, err := io.ReadAll(res.Body)
			_, body, _ = strings.Cut(string(b), "<body>")
			for _, want := range wants {
				if !strings.Contains(body, want) {
					return fmt.Errorf("%s lacks %q: %s", link, want, body)
				}
			}
			return err
		})
		return body
	}
	linkTo := func(route, body string) string {
		return html.UnescapeString(regexp.MustCompile(`href="(/s/[^/]+` + route + `[^"]*)"`).FindStringSubmatch(body)[1])
	}
	home := read(opened.GetLink(), "/conflicts")
	list := read(linkTo("/conflicts", home), "/conflict?node=gw3")
	conflict := read(linkTo(`/conflict\?`, list), "<del>the <mark>winn</mark>er</del>", "<ins>the <mark>los</mark>er</ins>")
	read(linkTo(`/file\?`, conflict), "<del>first</del>", "<ins>the winner</ins>", "2 nodes</b> agree", "/conflicts?node=gw3")
	read("/nodes", "3 of 3 gateways ready", "1 in conflict")
}
