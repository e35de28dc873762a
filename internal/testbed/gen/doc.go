// Package gen generates gateway trees that look like real ones: APIs, sequences
// and endpoints as WSO2's Synapse reads them, nginx and Envoy configuration, and
// deployable archives (.car, .war).
//
// The same Params give the same bytes on every machine. So a test computes the
// expected content of every node instead of reading one of them. Tree yields one
// file at a time, so only one is in memory. Only WriteTo writes to a disk.
//
// The tests and benchmarks of package integration use it, and so does
// `gatesync demo`, which is why the shipped program contains this package.
// All functions may be called at the same time.
package gen
