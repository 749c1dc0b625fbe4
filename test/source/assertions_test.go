package source

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/fstest"
)

// libraryMethods are optional methods for which the standard library declares no interface.
var libraryMethods = []string{"Unwrap", "CloseWrite"}

// A method that is looked up at run time is silently lost by a wrapper or a fake, and with it the rule that needs it.
// So a method of our own belongs in the interface that its caller holds.
func TestNoMethodOfOursIsFoundByTypeAssertion(t *testing.T) {
	for _, place := range assertionsToOurInterfaces(t, os.DirFS("../..")) {
		t.Errorf("%s asserts to an interface of ours; add the method to the interface that is used there", place)
	}
}

func TestWhichAssertionsAreFound(t *testing.T) {
	const other = `package other
		type Named interface{ Do() }
		type Generic[T any] interface{ Get() T }
		type Struct struct{}`
	const head = `package user
		import ("io"; "reflect"; renamed "roundtable/other")
		type local interface{ do() }
		func f(v any) {`
	for statement, want := range map[string]int{
		"_ = v.(local)":                            1,
		"_ = v.(renamed.Named)":                    1,
		"_ = v.(renamed.Generic[int])":             1,
		"_ = v.(interface{ Do() })":                1,
		"_ = v.(interface{ io.Closer; local })":    1,
		"switch v.(type) { case int, local: }":     1,
		"reflect.TypeAssert[local](v)":             1,
		"_ = v.(io.Closer)":                        0,
		"_ = v.(*renamed.Struct)":                  0,
		"_ = v.(interface{ Unwrap() []error })":    0,
		"switch v.(type) { case renamed.Struct: }": 0,
	} {
		tree := fstest.MapFS{"other/a.go": {Data: []byte(other)}, "user/a.go": {Data: []byte(head + statement + "}")}}
		if got := assertionsToOurInterfaces(t, tree); len(got) != want {
			t.Errorf("%s: got %v, want %d", statement, got, want)
		}
	}
}

// assertionsToOurInterfaces returns the places outside tests that assert to an interface with methods of ours.
func assertionsToOurInterfaces(t *testing.T, tree fs.FS) (places []string) {
	t.Helper()
	positions := token.NewFileSet()
	files := parseTree(t, tree, positions)
	ours := map[string]bool{}
	for _, f := range files {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if spec, ok := n.(*ast.TypeSpec); ok {
				if _, isInterface := spec.Type.(*ast.InterfaceType); isInterface {
					ours[f.pkg+"."+spec.Name.Name] = true
				}
			}
			return true
		})
	}
	for _, f := range files {
		for n := range ast.Preorder(f.syntax) {
			for _, target := range assertedTypes(n) {
				if f.hasOurMethods(target, ours) {
					places = append(places, positions.Position(target.Pos()).String())
				}
			}
		}
	}
	return places
}

// productFile is a Go file that is neither a test nor generated.
type productFile struct {
	pkg    string // import path
	syntax *ast.File
}

func parseTree(t *testing.T, tree fs.FS, positions *token.FileSet) (files []productFile) {
	t.Helper()
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && (entry.Name() == "testdata" || strings.HasPrefix(entry.Name(), ".")):
			return fs.SkipDir
		case !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		syntax, err := parser.ParseFile(positions, name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil && !ast.IsGenerated(syntax) {
			files = append(files, productFile{path.Join(module, path.Dir(name)), syntax})
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// assertedTypes returns the target types of a type assertion, a type switch or reflect.TypeAssert.
func assertedTypes(n ast.Node) (targets []ast.Expr) {
	switch n := n.(type) {
	case *ast.TypeAssertExpr:
		if n.Type != nil {
			return []ast.Expr{n.Type}
		}
	case *ast.TypeSwitchStmt:
		for _, statement := range n.Body.List {
			if clause, ok := statement.(*ast.CaseClause); ok {
				targets = append(targets, clause.List...)
			}
		}
	case *ast.IndexExpr:
		if function, ok := n.X.(*ast.SelectorExpr); ok && function.Sel.Name == "TypeAssert" {
			return []ast.Expr{n.Index}
		}
	}
	return targets
}

// hasOurMethods reports whether a type is one of our named interfaces, or an inline one with a method of ours.
func (f productFile) hasOurMethods(typ ast.Expr, ours map[string]bool) bool {
	switch typ := typ.(type) {
	case *ast.Ident:
		return ours[f.pkg+"."+typ.Name]
	case *ast.SelectorExpr:
		qualifier, ok := typ.X.(*ast.Ident)
		return ok && ours[f.importPath(qualifier.Name)+"."+typ.Sel.Name]
	case *ast.IndexExpr:
		return f.hasOurMethods(typ.X, ours)
	case *ast.IndexListExpr:
		return f.hasOurMethods(typ.X, ours)
	case *ast.InterfaceType:
		return slices.ContainsFunc(typ.Methods.List, func(method *ast.Field) bool {
			if len(method.Names) == 0 {
				return f.hasOurMethods(method.Type, ours)
			}
			return !slices.Contains(libraryMethods, method.Names[0].Name)
		})
	}
	return false
}

// importPath returns the path of the package that the file knows by a name.
func (f productFile) importPath(name string) string {
	for _, spec := range f.syntax.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		known := path.Base(imported)
		if spec.Name != nil {
			known = spec.Name.Name
		}
		if known == name {
			return imported
		}
	}
	return ""
}
