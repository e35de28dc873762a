// Package datadirtest damages small files, for the tests of the packages that read
// them.
package datadirtest
