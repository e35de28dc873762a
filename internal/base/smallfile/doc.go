// Package smallfile reads files that have a size limit, or are known to be small.
package smallfile
