package page

import (
	"context"
	"net/http"
)

// AsOperator lets tests of the views send a request that has a session.
func AsOperator(r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), signedInKey{}, signedIn{}))
}
