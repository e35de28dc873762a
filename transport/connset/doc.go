// Package connset accepts connections, and bounds how many of them are open.
package connset
