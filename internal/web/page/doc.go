// Package page draws the status page of a node: one HTML document with its styles and its
// script inside, which needs no other file and no other host.
//
// A Page answers GET / with the whole document, and GET /events with the parts of it that
// have changed, as server-sent events. Without JavaScript the browser loads the document
// again now and then. All that the page shows comes from package overview; picture.go and
// chart.go only say where things stand in the drawings.
//
// A Console adds the sessions of `gatesync open`, and the actions with their previews.
//
// Several browsers share one look at the node. A Page is safe for concurrent use.
package page
