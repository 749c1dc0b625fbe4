package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/doc"
	"go/parser"
	"go/token"
	"io/fs"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// inventory has the tests of a source tree, and what they say about themselves with these statements:
//
//	t.Attr("ci", "safety seeds") // marks, by which suites.go picks the test
//	t.Attr("clusters", "4")      // how many clusters it runs at a time; "all" if it needs the whole machine
type inventory struct {
	tests    []test
	marks    map[test][]string
	clusters map[test]int
	seeded   map[string]bool // the packages that have random tests
}

const (
	longMark   = "long"   // the test starts before the others of its selection
	randomMark = "random" // never written: all tests of a seeded package have it
)

func (in inventory) hasMark(t test, mark string) bool {
	if mark == randomMark {
		return in.seeded[t.pkg]
	}
	return slices.Contains(in.marks[t], mark)
}

var testName = regexp.MustCompile(`^(Test|Fuzz)($|[^a-z])`)

// findTests parses the test files below root, in all modules.
func findTests(root string) (inventory, error) {
	in := inventory{marks: map[test][]string{}, clusters: map[test]int{}, seeded: map[string]bool{}}
	err := filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && file != root && (d.Name() == "testdata" || strings.ContainsAny(d.Name()[:1], "._")):
			return filepath.SkipDir
		case !strings.HasSuffix(file, "_test.go"):
			return nil
		}
		pkg, err := filepath.Rel(root, filepath.Dir(file))
		if err != nil {
			return err
		}
		return in.addFile(pkg, file)
	})
	return in, err
}

func (in *inventory) addFile(pkg, file string) error {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
	if err != nil {
		return err
	}
	if takesSeed(parsed) {
		in.seeded[pkg] = true
	}
	for _, decl := range parsed.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok {
			continue
		}
		if err := in.addFunction(pkg, f); err != nil {
			return fmt.Errorf("%s: %s: %w", file, f.Name.Name, err)
		}
	}
	for _, example := range doc.Examples(parsed) {
		if example.Output != "" || example.EmptyOutput { // go test only compiles the others
			in.tests = append(in.tests, test{pkg, "Example" + example.Name})
		}
	}
	return nil
}

func (in *inventory) addFunction(pkg string, f *ast.FuncDecl) error {
	t := test{pkg, f.Name.Name}
	isTest := f.Recv == nil && testName.MatchString(t.name) && t.name != "TestMain"
	if isTest {
		in.tests = append(in.tests, t)
	}
	for n := range ast.Preorder(f) {
		key, value := attribute(n)
		if key != "ci" && key != "clusters" {
			continue
		}
		if !isTest || value == "" {
			return errors.New("write this Attr in the test function itself, with a string literal")
		}
		if err := in.addAttribute(t, key, value); err != nil {
			return err
		}
	}
	return nil
}

func (in *inventory) addAttribute(t test, key, value string) error {
	switch {
	case key == "ci":
		in.marks[t] = append(in.marks[t], strings.Fields(value)...)
	case value == "all":
		in.clusters[t] = math.MaxInt
	default:
		n, err := strconv.Atoi(value)
		if err != nil || n < 1 {
			return fmt.Errorf(`clusters is %q: give a positive number or "all"`, value)
		}
		in.clusters[t] = n
	}
	return nil
}

// attribute returns the arguments of a call of Attr. What is not a string literal is "".
func attribute(n ast.Node) (key, value string) {
	call, ok := n.(*ast.CallExpr)
	if !ok || len(call.Args) != 2 {
		return "", ""
	}
	if method, ok := call.Fun.(*ast.SelectorExpr); !ok || method.Sel.Name != "Attr" {
		return "", ""
	}
	return stringLiteral(call.Args[0]), stringLiteral(call.Args[1])
}

func stringLiteral(e ast.Expr) string {
	if literal, ok := e.(*ast.BasicLit); ok && literal.Kind == token.STRING {
		return strings.Trim(literal.Value, "\"`")
	}
	return ""
}

// takesSeed reports whether a file takes a seed from rapid or from kit.Seed.
func takesSeed(file *ast.File) bool {
	for n := range ast.Preorder(file) {
		switch n := n.(type) {
		case *ast.ImportSpec:
			if stringLiteral(n.Path) == "pgregory.net/rapid" {
				return true
			}
		case *ast.SelectorExpr:
			if pkg, ok := n.X.(*ast.Ident); ok && pkg.Name == "kit" && n.Sel.Name == "Seed" {
				return true
			}
		}
	}
	return false
}
