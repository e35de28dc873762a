package web

import "net/http"

// Handler returns the handler of the server without the status page, for use without a port.
func Handler(source Source) http.Handler { return routes(Config{Source: source}) }
