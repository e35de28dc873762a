package page

import (
	"crypto/sha256"
	"crypto/subtle"
	"net"
	"net/http"
	"regexp"
	"strings"

	"github.com/gatesync/gatesync/internal/api/remote"
	"github.com/gatesync/gatesync/internal/web/session"
)

// signedIn is what Console puts into the context of a request that has a session.
type signedIn struct {
	session.Session
	node string // the name of this node
}

type signedInKey struct{}

func signedInWith(r *http.Request) (signedIn, bool) {
	s, ok := r.Context().Value(signedInKey{}).(signedIn)
	return s, ok
}

// operator returns the person who has signed in with `gatesync open`, and reports whether there is
// one. Only such a request may read the content of files, or act.
func (p *Page) operator(r *http.Request) (remote.Actor, bool) {
	s, ok := signedInWith(r)
	return remote.Actor{User: s.User, Node: s.node, Via: remote.ViaPage}, ok
}

// mayRead reports whether a request may read names and states.
func (p *Page) mayRead(r *http.Request) bool {
	if _, ok := signedInWith(r); ok || fromHere(r) && !p.tokenAlways.Load() {
		return true
	}
	token := *p.token.Load()
	_, given, _ := r.BasicAuth()
	return token != "" && equal(given, token)
}

// admits reports whether a request may read the page, and answers it if not. Browsers on
// this machine and browsers with a session may. All others need the token, as the password
// of HTTP's basic authentication, which every browser asks for by itself.
func (p *Page) admits(w http.ResponseWriter, r *http.Request) bool {
	if p.mayRead(r) {
		return true
	}
	w.Header().Set("Cache-Control", "no-store")
	if *p.token.Load() == "" {
		http.Error(w, "The status page is shown on its own machine only.\n\n"+
			"To see it from yours, forward the port, and open http://localhost:7947:\n\n"+
			"    ssh -L 7947:127.0.0.1:7947 HOST\n\n"+
			"Or set http_token in gatesync.yaml, and the page asks for it.", http.StatusForbidden)
		return false
	}
	w.Header().Set("WWW-Authenticate", `Basic realm="gatesync: any name, and http_token as the password", charset="UTF-8"`)
	http.Error(w, "The password is http_token of gatesync.yaml. Any user name will do.", http.StatusUnauthorized)
	return false
}

// fromHere reports whether a request comes from this machine and is addressed to it. A
// foreign web page may resolve its own name to 127.0.0.1, and a proxy may forward remote
// requests.
func fromHere(r *http.Request) bool {
	if !r.ProtoAtLeast(1, 1) { // a bare proxy_pass of nginx
		return false
	}
	for name := range r.Header {
		if forwardingHeader.MatchString(name) {
			return false
		}
	}
	return loopback(r.RemoteAddr) && loopback(r.Host)
}

var forwardingHeader = regexp.MustCompile(`(?i)forwarded|^via$|(real|client|connecting)-?ip$|^x-(original|envoy|proxy|varnish|scheme)`)

func loopback(hostport string) bool {
	host, _, err := net.SplitHostPort(hostport)
	if err != nil {
		host = strings.Trim(hostport, "[]") // without a port
	}
	ip := net.ParseIP(host)
	return ip != nil && ip.IsLoopback() || strings.EqualFold(host, "localhost")
}

// equal compares two secrets in a time that says nothing about them.
func equal(a, b string) bool {
	x, y := sha256.Sum256([]byte(a)), sha256.Sum256([]byte(b))
	return subtle.ConstantTimeCompare(x[:], y[:]) == 1
}
