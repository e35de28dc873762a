package release

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"github.com/gatesync/gatesync/internal/gateway"
	"github.com/gatesync/gatesync/manifest"
	"github.com/gatesync/gatesync/vfs"
)

const (
	pairTimeout     = time.Minute     // how long apply waits for the second file of a pair
	pairReportDelay = 5 * time.Second // a shorter wait is a part of an ordinary renewal
	maxPairSearch   = 10000           // entries of a tree
	maxPEMSize      = 64 << 10
)

// pairWatch delays apply between a new key and its certificate. It belongs to hookRunner.run.
type pairWatch struct {
	loaded map[string]gateway.Half // at the start, or at the last apply
	since  time.Time               // zero: no pair is split
}

// delays reports whether apply must wait, and returns the text for the status.
func (w *pairWatch) delays(now time.Time, disk map[string]gateway.Half) (delayed bool, why string) {
	changed, partner := gateway.SplitPair(w.loaded, disk)
	if changed == "" {
		w.since = time.Time{}
		return false, ""
	}
	if w.since.IsZero() {
		w.since = now
	}
	waited := now.Sub(w.since)
	if delayed = waited < pairTimeout; delayed && waited >= pairReportDelay {
		why = fmt.Sprintf("%q no longer matches %q, which gets a minute to follow", changed, partner)
	}
	return delayed, why
}

// awaitsPair reports whether apply is due and must wait for a key or a certificate.
func (r *hookRunner) awaitsPair(w *pairWatch) (delayed bool) {
	why := ""
	if record, _ := r.state(); len(w.loaded) > 1 && record.Loaded.Generation < record.Placed.Generation {
		delayed, why = w.delays(time.Now(), r.readHalves())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.splitPair = why
	return delayed
}

// readHalves returns the keys and certificates of the tree. A file that cannot be read delays nothing.
func (r *hookRunner) readHalves() map[string]gateway.Half {
	if r.cfg.Hooks.Apply == "" {
		return nil
	}
	halves, err := vfs.Pass(r.mount, "read", func() (map[string]gateway.Half, error) {
		root, err := os.OpenRoot(r.cfg.Path)
		if err != nil {
			return nil, err
		}
		defer root.Close()
		found, seen := map[string]gateway.Half{}, 0
		return found, fs.WalkDir(os.DirFS(r.cfg.Path), ".", func(name string, e fs.DirEntry, _ error) error {
			switch seen++; {
			case seen > maxPairSearch:
				return fs.SkipAll
			case name == string(manifest.MarkerDir) && e.IsDir():
				return fs.SkipDir
			case slices.Contains([]string{".pem", ".key", ".crt", ".cer", ".cert"}, path.Ext(name)):
				if half := readHalf(root, name); half.Public != "" {
					found[name] = half
				}
			}
			return nil
		})
	}, nil)
	if err != nil {
		return nil
	}
	return halves
}

func readHalf(root *os.Root, name string) (none gateway.Half) {
	if info, err := root.Stat(name); err != nil || !info.Mode().IsRegular() || info.Size() > maxPEMSize {
		return none
	}
	f, err := root.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return none
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxPEMSize))
	if err != nil {
		return none
	}
	return gateway.ParseHalf(text)
}
