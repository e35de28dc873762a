// Package setting says for each key of the settings when a change takes effect. docs/reference/configuration.md says what it means.
//
// table.go has the only list of that. A reload and the supervisor of a tree follow it, and a
// test in package config fails for a key without a row. The package is pure.
package setting
