package virtual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// spareVerbs work on the tree "spare", which no gateway reads and which a node need not have.
func spareVerbs() map[string]verb {
	return map[string]verb{
		"spare-add":    {"[FILE]", (*session).addSpare},
		"spare-closed": {"", func(s *session, _ []string) error { return os.Mkdir(s.spareDir(), 0o700) }},
		"spare-has":    {"FILES [WITHIN]", (*session).hasSpare},
		"spare-listed": {"yes|no [WITHIN]", (*session).listsSpare},
	}
}

func (s *session) spareDir() string { return filepath.Join(s.node.Machine.Dir, "spare") }

func (s *session) addSpare(files []string) error {
	for _, name := range files {
		if err := s.node.Machine.WriteFile(filepath.Join(s.spareDir(), name), []byte(name)); err != nil {
			return err
		}
	}
	return s.command([]string{"trees", "add", "spare=" + s.spareDir(), "exits", "0"})
}

// hasSpare expects exactly these files, sorted and with commas between them.
func (s *session) hasSpare(args []string) error {
	return within(args[1:], func() error {
		entries, err := os.ReadDir(s.spareDir())
		var names []string
		for _, e := range entries {
			if !e.IsDir() {
				names = append(names, e.Name())
			}
		}
		if got := strings.Join(names, ","); err == nil && got != args[0] {
			return fmt.Errorf("the spare tree of %s has %q", s.node.Name, got)
		}
		return err
	})
}

func (s *session) listsSpare(args []string) error {
	return within(args[1:], func() error {
		if res := s.node.Ask("trees"); res.Code != 0 || strings.Contains(res.Output, "spare") != (args[0] == "yes") {
			return fmt.Errorf("%s lists these trees: %s", s.node.Name, res.Output)
		}
		return nil
	})
}
