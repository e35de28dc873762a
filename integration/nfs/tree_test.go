package nfs

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/gatesync/gatesync/internal/testbed/treediff"
)

// snapshot is the content of a tree as the test itself has read it. It has the kind, the mode,
// and the SHA-256 of the content or target of each path. The test opens and reads each file,
// because otherwise a mount may return outdated attributes.
type snapshot = treediff.Tree

// readTree reads a tree. Its root may be a link.
func readTree(root string) (snapshot, error) {
	s := snapshot{}
	err := filepath.WalkDir(root+"/", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rel, _ := filepath.Rel(root, path)
		switch {
		case rel == ".":
			return nil
		case d.Name() == ".gatesync":
			return filepath.SkipDir
		case strings.HasPrefix(d.Name(), ".nfs"): // a removed file that a process has open
			return nil
		}
		switch {
		case d.Type().IsRegular():
			b, err := os.ReadFile(path)
			if err != nil {
				return err
			}
			info, err := os.Lstat(path)
			if err != nil {
				return err
			}
			s[rel] = fileEntry(info.Mode(), b)
		case d.Type()&fs.ModeSymlink != 0:
			target, err := os.Readlink(path)
			if err != nil {
				return err
			}
			s[rel] = "-> " + target
		default:
			s[rel] = d.Type().String()
		}
		return nil
	})
	return s, err
}

// fileEntry returns how a snapshot describes a regular file.
func fileEntry(mode fs.FileMode, content []byte) string {
	return fmt.Sprintf("%v %d %x", mode, len(content), sha256.Sum256(content))
}

// waitEqual waits until the trees of the given nodes are equal, and returns their content.
// Without nodes it compares all of them. No gateway may write meanwhile.
func (c *cluster) waitEqual(limit time.Duration, nodes ...*node) (tree snapshot) {
	c.b.t.Helper()
	if len(nodes) == 0 {
		nodes = c.nodes
	}
	eventually(c.b.t, limit, "equal trees", func() error {
		for i, n := range nodes {
			got, err := readTree(n.tree)
			if err == nil && i > 0 {
				err = tree.Differs(got)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", n.name, err)
			}
			tree = got
		}
		return nil
	})
	return tree
}

// write writes a file in place, as most tools do, and creates its directories.
func write(root, path, text string) error {
	p := filepath.Join(root, path)
	if err := os.MkdirAll(filepath.Dir(p), 0o755); err != nil {
		return err
	}
	return os.WriteFile(p, []byte(text), 0o644)
}

// checkFile returns an error unless a file has exactly this content. With "" the file must not exist.
func checkFile(root, path, want string) error {
	b, err := os.ReadFile(filepath.Join(root, path))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if string(b) != want {
		return fmt.Errorf("%s holds %.60q, want %.60q", filepath.Join(root, path), b, want)
	}
	return nil
}

// requireReplicates writes a file on one node and waits until the others have it. It returns how long
// that took.
func (c *cluster) requireReplicates(limit time.Duration, from *node, path, text string, to ...*node) time.Duration {
	c.b.t.Helper()
	c.b.check(write(from.tree, path, text))
	return eventually(c.b.t, limit, from.name+"'s write of "+path+" passes", func() error {
		for _, n := range to {
			if err := checkFile(n.tree, path, text); err != nil {
				return err
			}
		}
		return nil
	})
}
