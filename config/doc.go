// Package config holds a node's settings: their defaults, the places that they
// are read from, and the rules that make them valid.
//
// Later places override earlier ones: the defaults, gatesync.yaml in the data
// directory, GATESYNC_* variables, and the flags of one run. One reader
// (scalar.go) takes the values of all of them. It accepts what people type
// ("256 MB", "5 minutes", one value where a list may stand, a file in UTF-16).
// Where a value is ambiguous or unknown, the error names the place, the key, the
// value and a remedy. Unknown keys are refused with the nearest known key, so a
// typing mistake never silently means the default.
//
// Commands call Load, ParseTree and Write; all other packages receive a Config.
// A Config is plain data. Nothing changes it after Load, so any number of
// goroutines may read it.
//
// These packages lie below it:
//
//	setting  when a changed setting takes effect
package config
