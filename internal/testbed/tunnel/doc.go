// Package tunnel provides an HTTP proxy for tests. Like the proxy of a company
// network, it only supports CONNECT. The tests of transport use it, and so do the
// tests with real processes.
package tunnel
