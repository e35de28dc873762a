// Package smallfile reads files that have a size limit.
package smallfile
