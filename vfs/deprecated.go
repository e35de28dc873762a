package vfs

// Again is the former name of RetryEINTR.
//
// Deprecated: Use RetryEINTR.
func Again(fn func() error) error { return RetryEINTR(fn) }

// Like is the former name of GlobDir.
//
// Deprecated: Use GlobDir.
func Like(dir, pattern string) (paths []string, err error) { return GlobDir(dir, pattern) }
