// Package tools contains programs for developers of gatesync. Lint checks the house rules,
// and testsum summarizes test runs. The script writefixture stores what a release writes.
// The script cover measures coverage.
// go.mod pins the versions of staticcheck, govulncheck and the protobuf plugins.
//
// It is a separate module, so that the product cannot depend on it.
package tools
