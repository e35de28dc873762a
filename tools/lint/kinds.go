package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

var (
	// neutral matches the packages that work for any kind of gateway.
	neutral = regexp.MustCompile(`^(syncer|node|internal/(api|base|datadir|host|members|report|rollout|store|trees))(/|$)`)
	// examinesProducts matches the exceptions among them, which judge the set-up of each product.
	examinesProducts = regexp.MustCompile(`^internal/report/doctor(/|$)`)
	// forAllKinds matches those packages below internal/kinds that are no kind of gateway.
	forAllKinds = regexp.MustCompile(`^(artifact|author|bypath|kind|kindtest|logtail|unit|webprobe|xmlcheck)(/|$)`)
	// wso2Name matches the names of WSO2's products, parts and files, also inside an identifier.
	wso2Name = regexp.MustCompile(
		`(?i:wso2|synapse|carbon|axis2|userstores|api ?manager|integrator|\.(car|back)\b)|\bPublisher\b|(\b|[a-z])CARs?([A-Z][a-z]|\b)`)
	// manualLink matches a link to a page of the manual, whose address is released.
	manualLink = regexp.MustCompile(`docs/[\w/-]+\.md[#\w-]*`)
)

// releasedNames has the identifiers and the parts of literals that a release demands, by package.
var releasedNames = map[string][]string{
	"internal/trees/tree": {"WSO2Worker"},              // the values of the setting gateway_role
	"syncer/loop":         {"has renamed it to .back"}, // the text of a stored note
	"node/offline":        {"WSO2Manager"},
	"syncer/oldfiles":     {`json:"synapse,`}, // a key in the records
	// The texts of two findings that only API Manager has.
	"internal/report/diagnosis": {"not API Manager's sequence", "The Publisher still shows"},
}

// kindBreaches reports neutral packages that import a kind of gateway, or spell a name of WSO2's.
// Comments and tests may give WSO2 as an example.
func kindBreaches(pkgs []pkg) (breaches []string, err error) {
	const remedy = "ask package internal/kinds, and add a trait if it has no answer"
	for _, p := range pkgs {
		dir := strings.TrimPrefix(p.ImportPath, module+"/")
		if !neutral.MatchString(dir) || examinesProducts.MatchString(dir) {
			continue
		}

		for _, imported := range p.Imports {
			if isOfOneKind(imported) {
				breaches = append(breaches, fmt.Sprintf("%s imports %s: %s", dir, imported, remedy))
			}
		}

		for _, name := range p.GoFiles {
			positions := token.NewFileSet()
			file, err := parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			for node := range ast.Preorder(file) {
				if spelled := wso2NameIn(node, releasedNames[dir]); spelled != "" {
					line := positions.Position(node.Pos()).Line
					breaches = append(breaches, fmt.Sprintf("%s/%s:%d: spells %q: %s", dir, name, line, spelled, remedy))
				}
			}
		}
	}
	return breaches, nil
}

// isOfOneKind reports whether a package belongs to one kind of gateway.
func isOfOneKind(importPath string) bool {
	name, isBelowKinds := strings.CutPrefix(importPath, module+"/internal/kinds/")
	return isBelowKinds && !forAllKinds.MatchString(name)
}

// wso2NameIn returns the first name of WSO2's in an identifier or a literal, or "".
func wso2NameIn(node ast.Node, released []string) string {
	var text string
	switch n := node.(type) {
	case *ast.Ident:
		text = n.Name
	case *ast.BasicLit:
		text = manualLink.ReplaceAllString(n.Value, "")
	}

	isReleased := slices.ContainsFunc(released, func(name string) bool { return strings.Contains(text, name) })
	if isReleased {
		return ""
	}
	return wso2Name.FindString(text)
}
