package errorfs

import (
	"github.com/gatesync/gatesync/internal/host/vfs"
)

// FS asks its Injector before each operation of the FS below it. Capabilities,
// Path and Close pass untouched, so that a test can always clean up.
// ReadKinds also counts as ReadDir, and PlaceNew as Inherit and Place.
type FS struct {
	intercepted
	FS     vfs.FS // the one below
	inject Injector
}

// intercepted gives FS its methods.
type intercepted interface{ vfs.FS }

var _ vfs.FS = (*FS)(nil)

// Wrap puts an Injector in front of an FS.
func Wrap(below vfs.FS, i Injector) *FS {
	f := &FS{FS: below, inject: i}
	f.intercepted = vfs.Intercept(interceptor{f})
	return f
}

// alsoCountsAs lists the calls that do the work of other operations.
var alsoCountsAs = map[string][]string{"ReadKinds": {"ReadDir"}, "PlaceNew": {"Inherit", "Place"}}

type interceptor struct{ of *FS }

func (i interceptor) Below() vfs.FS { return i.of.FS }

func (i interceptor) Run(c vfs.Call, run func() error) error {
	for _, op := range append([]string{c.Method}, alsoCountsAs[c.Method]...) {
		if err := i.of.inject.Op(op, c.Path); err != nil {
			return err
		}
	}
	return run()
}

func (i interceptor) WrapFile(f vfs.File, path string) vfs.File { return &file{f, i.of.inject, path} }
func (i interceptor) WrapWFile(w vfs.WFile, name string) vfs.WFile {
	return &wfile{w, i.of.inject, name}
}

// do runs an operation, unless the injector fails it.
func do(i Injector, op, path string, run func() error) error {
	_, err := ask(i, op, path, func() (struct{}, error) { return struct{}{}, run() })
	return err
}

// ask is do for an operation with a result.
func ask[T any](i Injector, op, path string, run func() (T, error)) (none T, err error) {
	if err := i.Op(op, path); err != nil {
		return none, err
	}
	return run()
}
