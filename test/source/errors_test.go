package source

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// parseProduct parses the product's files, by name. Tests, the drills and the stand-in are left out.
func parseProduct(t *testing.T) map[string]*ast.File {
	t.Helper()
	all := map[string]*ast.File{}
	for _, s := range sources(t) {
		isIn := func(folder string) bool { return within(s.dir, folder) }
		isTool := slices.ContainsFunc([]string{"test", "drill", "cmd/simnodeos", "docs", "deploy"}, isIn)
		if s.isTest || isTool || strings.HasSuffix(s.dir, "test") {
			continue
		}
		const mode = parser.ParseComments | parser.SkipObjectResolution
		f, err := parser.ParseFile(token.NewFileSet(), filepath.Join("../..", s.file), nil, mode)
		if err != nil {
			t.Fatal(err)
		}
		all[s.file] = f
	}
	return all
}

// mayTimeOut reports whether a function takes a context and returns an error.
func mayTimeOut(f *ast.FuncType) bool {
	if f.Params.NumFields() == 0 || f.Results.NumFields() == 0 {
		return false
	}
	last := f.Results.List[len(f.Results.List)-1]
	return types.ExprString(f.Params.List[0].Type) == "context.Context" && types.ExprString(last.Type) == "error"
}

// nameIn returns a name as a file sees it. Without types, exported names cannot be told apart by package.
func nameIn(file, name string) string {
	if token.IsExported(name) {
		return name
	}
	return filepath.Dir(file) + "." + name
}

// namesThatMayTimeOut returns the names of the functions, methods and fields for which mayTimeOut is true.
func namesThatMayTimeOut(files map[string]*ast.File) map[string]bool {
	names := map[string]bool{"DialContext": true, "Listen": true}
	for file, f := range files {
		for n := range ast.Preorder(f) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				if mayTimeOut(n.Type) {
					names[nameIn(file, n.Name.Name)] = true
				}
			case *ast.Field:
				if signature, ok := n.Type.(*ast.FuncType); ok && len(n.Names) > 0 && mayTimeOut(signature) {
					names[nameIn(file, n.Names[0].Name)] = true
				}
			}
		}
	}
	delete(names, "Sleep") // its error says only that the caller gave up
	return names
}

var fileQueries = []string{"os.Stat", "os.Lstat", "os.Open", "os.ReadFile", "os.ReadDir", "os.Readlink"}

// firstQuery returns the first call in a function that asks the file system, or passes a context to one of the names.
func firstQuery(file string, f *ast.FuncDecl, names map[string]bool) string {
	for n := range ast.Preorder(f) {
		call, ok := n.(*ast.CallExpr)
		if !ok || len(call.Args) == 0 {
			continue
		}
		callee := types.ExprString(call.Fun)
		first := strings.ToLower(types.ExprString(call.Args[0]))
		hasContext := strings.HasSuffix(first, "ctx") || strings.Contains(first, "context")
		name := nameIn(file, callee[strings.LastIndex(callee, ".")+1:])
		if slices.Contains(fileQueries, callee) || (hasContext && names[name]) {
			return callee
		}
	}
	return ""
}

// An error is not an answer. A function that can only say yes or no must explain why its answer to a failure is safe.
func TestYesOrNoFunctionsExplainTheirErrors(t *testing.T) {
	files := parseProduct(t)
	names := namesThatMayTimeOut(files)
	found := 0
	for name, file := range files {
		for _, d := range file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok || f.Type.Results.NumFields() != 1 || types.ExprString(f.Type.Results.List[0].Type) != "bool" {
				continue
			}
			query := firstQuery(name, f, names)
			if query == "" {
				continue
			}
			found++
			if doc := strings.Join(strings.Fields(f.Doc.Text()), " "); !strings.Contains(doc, "On error") {
				t.Errorf("%s: %s returns only a bool, although %s can fail: return the error, "+
					"or say why the answer is safe in a sentence of its comment that begins with \"On error\"",
					name, f.Name.Name, query)
			}
		}
	}
	t.Logf("%d functions", found)
	if found == 0 {
		t.Error("found no such function, so the search is broken")
	}
}

func TestListenersOutlastAFailedAccept(t *testing.T) {
	wrappedByCaller := []string{"internal/pace/listener.go", "node/reader/internal/firehose/server.go"}
	for name, file := range parseProduct(t) {
		accepts, retries := false, false
		for n := range ast.Preorder(file) {
			call, ok := n.(*ast.CallExpr)
			if !ok {
				continue
			}
			callee := types.ExprString(call.Fun)
			switch {
			case callee == "netutil.RetryingListener":
				retries = true
			case len(call.Args) == 0 && strings.Contains(callee, ".Accept"):
				accepts = true
			case len(call.Args) == 1 && strings.HasSuffix(callee, ".Serve") && hasHTTPServer(file):
				accepts = true
			}
		}
		if accepts && !retries && !within(name, "internal/netutil") && !slices.Contains(wrappedByCaller, name) {
			t.Errorf("%s accepts connections without netutil.RetryingListener", name)
		}
	}
}

func hasHTTPServer(file *ast.File) bool {
	for n := range ast.Preorder(file) {
		if selector, ok := n.(*ast.SelectorExpr); ok && types.ExprString(selector) == "http.Server" {
			return true
		}
	}
	return false
}
