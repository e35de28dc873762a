package integration

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// The check may refuse a first import until its last file is there. All of it is then committed
// together, and a burst needs few runs of the check.
func TestCheckOfABurst(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	for _, n := range c.nodes {
		n.hooks(fmt.Sprintf(`{check: "sh -c 'echo run >> %s; test ! -d {dir}/site || test -e site/z'"}`, filepath.Join(c.dir, n.name+".runs")))
	}
	c.waitVoters(3)
	author := c.nodes[0]
	files := size(3000, 10_000)
	for i := range files {
		write(t, author.tree, fmt.Sprintf("site/page%d", i), fmt.Sprintln("page", i))
	}
	write(t, author.tree, "site/z", "the last one")
	if tree := c.waitEqual(2 * time.Minute); len(tree) < files {
		t.Errorf("the nodes have %d files, want %d", len(tree), files)
	}
	for _, n := range c.nodes {
		runs := strings.Count(content(c.dir, n.name+".runs"), "run")
		t.Logf("%s: %d runs of the check for %d files", n.name, runs, files)
		most := 12
		if n == author { // it checks what it has found so far, more often the longer the writing takes
			most = files / 100
		}
		if runs == 0 || runs > most {
			t.Errorf("%s: %d runs of the check for %d files", n.name, runs, files)
		}
	}
}
