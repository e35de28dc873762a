package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
)

// pure lists the packages whose decisions must depend on their input alone: the
// simulator replays them on virtual time, and all nodes must come to the same
// result.
var pure = []string{
	"raftstore/machine", "syncer/loop", "internal/rollout/planner", "internal/rollout/handover", "internal/rollout/serving",
	"internal/rollout/home", "internal/kinds/unit", "syncer/outbox",
	"internal/api/proof",
	"syncer/operation", "syncer/oldfiles", "config/setting",
}

// outside lists the packages of the standard library, and beside it, that reach
// the disk, the network or another source of surprise.
var outside = []string{"os", "io/ioutil", "net", "net/http", "os/exec", "syscall", "math/rand", "math/rand/v2", "crypto/rand", "golang.org/x/sys/unix"}

// clock finds uses of the clock. Package time itself is allowed for its types.
var clock = regexp.MustCompile(`(?m)^[^/\n]*\btime\.(Now|Since|Until|After|AfterFunc|Sleep|Tick|NewTimer|NewTicker)\(`)

// pureBreaches names what a pure package must not use.
func pureBreaches(pkgs []pkg) (breaches []string, err error) {
	for _, p := range pkgs {
		if !slices.ContainsFunc(pure, func(dir string) bool { return p.ImportPath == module+"/"+dir }) {
			continue
		}
		for _, imp := range p.Imports {
			if slices.Contains(outside, imp) {
				breaches = append(breaches, fmt.Sprintf("%s imports %s: it must be pure; let its caller pass the value in", p.ImportPath, imp))
			}
		}
		for _, name := range p.GoFiles {
			src, err := os.ReadFile(filepath.Join(p.Dir, name))
			if err != nil {
				return nil, err
			}
			if use := clock.FindSubmatch(src); use != nil {
				breaches = append(breaches, fmt.Sprintf("%s/%s: uses time.%s: it must be pure; let its caller pass the time in", p.ImportPath, name, use[1]))
			}
		}
	}
	return breaches, nil
}
