package webprobe

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestAPortThatHasLostTLSIsBroken(t *testing.T) {
	for broken, start := range map[bool]func(http.Handler) *httptest.Server{true: httptest.NewServer, false: httptest.NewTLSServer} {
		server := start(http.NotFoundHandler())
		if a := (Route{Site: Site{URL: "https://" + server.Listener.Addr().String()}}).ask(t.Context()); a.broken() != broken {
			t.Errorf("broken is not %v: %v", broken, a.err)
		}
		server.Close()
	}
}

func TestHealthAcceptsTheSitesCertificateAtAnAddress(t *testing.T) {
	for status, passes := range map[int]bool{http.StatusOK: true, http.StatusNotFound: false} {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		if err := AskHealth(t.Context(), server.URL, time.Minute); (err == nil) != passes {
			t.Errorf("the status %d gives %v", status, err)
		}
		server.Close()
	}
}
