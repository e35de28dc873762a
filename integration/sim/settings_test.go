package sim

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gatesync/gatesync/syncer/loop"
)

// TestSimulationsSetWhatProductionSets fails for a field of loop.Config that the shipped code sets and no simulation does.
func TestSimulationsSetWhatProductionSets(t *testing.T) {
	simulated := map[string]bool{}
	record := func(cfg *loop.Config) {
		for field, value := range reflect.ValueOf(*cfg).Fields() {
			simulated[field.Name] = simulated[field.Name] || !value.IsZero()
		}
	}
	all := []func(uint64) Options{backupOptions, MountedOptions, ignoreOptions, restoreOptions, versionOptions, refreshOptions}
	for _, options := range all {
		for seed := range uint64(20) {
			opt := options(seed)
			opt.configured = record
			w := newWorld(opt)
			w.createCluster()
			w.scheduleFaults()
			w.runFor(opt.Chaos)
		}
	}

	shipped := fieldsSetByShippedCode(t)
	for field := range reflect.TypeFor[loop.Config]().Fields() {
		if place, set := shipped[field.Name]; set && !simulated[field.Name] {
			t.Errorf("%s sets loop.Config.%s, and no simulation does: model it in settings.go", place, field.Name)
		}
	}
	for _, name := range []string{"History", "WholeImport"} { // by an assignment, and in a literal
		if shipped[name] == "" {
			t.Errorf("the test does not find where the product sets %s", name)
		}
	}
}

// fieldsSetByShippedCode returns, for the name of each field that the product sets, one place where it does.
// It knows no types, so a field of another struct with the same name counts too. It misses none that way.
func fieldsSetByShippedCode(t *testing.T) map[string]string {
	places := map[string]string{}
	files := token.NewFileSet()
	err := filepath.WalkDir(filepath.Join("..", ".."), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && slices.Contains([]string{".git", "integration", "testdata", "testbed", "tools"}, entry.Name()) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}

		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			for _, name := range fieldsSetBy(node) {
				places[name.Name] = files.Position(name.Pos()).String()
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return places
}

// fieldsSetBy returns the fields that a node assigns, gives a value in a literal, or takes the address of.
func fieldsSetBy(node ast.Node) (names []*ast.Ident) {
	var targets []ast.Expr
	switch node := node.(type) {
	case *ast.KeyValueExpr:
		if key, ok := node.Key.(*ast.Ident); ok {
			return []*ast.Ident{key}
		}
	case *ast.AssignStmt:
		targets = node.Lhs
	case *ast.UnaryExpr:
		if node.Op == token.AND {
			targets = []ast.Expr{node.X}
		}
	}

	for _, target := range targets {
		for part := range ast.Preorder(target) { // `a.B.C = 1` also sets B
			if field, ok := part.(*ast.SelectorExpr); ok {
				names = append(names, field.Sel)
			}
		}
	}
	return names
}

// TestOraclesNoticeALoopWithoutItsSettings takes one setting from the loop, and expects that some seed fails because of it.
func TestOraclesNoticeALoopWithoutItsSettings(t *testing.T) {
	for complaint, remove := range map[string]func(*loop.Config){
		"a restored backup":       func(c *loop.Config) { c.History = nil },
		"writer has not finished": func(c *loop.Config) { c.Drafts = false },
		"had lost the lock":       func(c *loop.Config) { c.LostLock = nil },
		"has not connected":       func(c *loop.Config) { c.LocalTarget = nil },
		"another version":         func(c *loop.Config) { c.OtherVersion = nil },
	} {
		noticed := false
		for seed := uint64(1); seed <= 200 && !noticed; seed++ {
			opt := backupOptions(seed)
			opt.configured = remove
			err := Run(opt)
			noticed = err != nil && strings.Contains(err.Error(), complaint)
		}
		if !noticed {
			t.Errorf("no oracle has said %q", complaint)
		}
	}
}

func TestTheOracleNoticesAConflictOfTwoRefreshes(t *testing.T) {
	for seed := uint64(1); seed <= 40; seed++ {
		opt := refreshOptions(seed)
		opt.configured = func(c *loop.Config) { c.Refreshed = nil }
		if err := Run(opt); err != nil && strings.Contains(err.Error(), "saves its answer") {
			return
		}
	}
	t.Error("no seed has failed without loop.Config.Refreshed")
}
