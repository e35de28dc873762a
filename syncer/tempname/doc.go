// Package tempname recognizes the names that programs give to files and directories while they
// write them. It is pure.
//
// A name is only a sign: a file may really be called x.tmp. So callers delay such a path, and never ignore it.
package tempname
