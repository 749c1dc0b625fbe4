package runner

import (
	"cmp"
	"embed"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"roundtable/test/noderig"
)

// sources is embedded rather than read from disk, so that the test also sees the overlay of a mutant.
//
//go:embed *.go startplan
var sources embed.FS

// destructive are the functions and methods, of any package, that move, delete or overwrite files.
var destructive = regexp.MustCompile(
	`^([rR]ename.*|Remove.*|Unlink.*|Rmdir|Truncate|Ftruncate|Create|OpenFile|WriteFile|DropLeftovers|Reclaim)$`)

// allowedUses lists every use of those outside package nodedata, by function. None of them can reach the node's data.
var allowedUses = map[string][]string{
	"realSystem": {"os.Rename"}, // handed to the Mover
	"open":       {"sys.rename"},

	"sourceFolder": {"os.RemoveAll(dir)"}, // links, which it does not follow

	// New data that has not been moved in.
	"fetch":         {"os.RemoveAll(staging)", "os.RemoveAll(staging)"},
	"runScript":     {"os.RemoveAll(staging)"},
	"unpackArchive": {"os.RemoveAll(staging)", "os.RemoveAll(staging)", "os.RemoveAll(staging)", "os.RemoveAll(staging)"},
	"dropJunk":      {"os.Remove(filepath.Join(dir, name))"},
	"stageSnapshot": {"os.Remove(path)", "os.Rename(plain, staged)"},
	"unpackFile":    {"root.OpenFile(name, os.O_CREATE | os.O_WRONLY | os.O_EXCL, 0o644)"},

	// Downloads.
	"attempt":     {"os.RemoveAll(dir)"},
	"unpackGiven": {"os.RemoveAll(t.Dir)"},
	"dropFetched": {"os.RemoveAll(path)"},

	// The journals and temporary copies of operations.
	"dropImage": {"os.RemoveAll(j.Image)", "os.Remove(filepath.Dir(j.Image))"},
	"trial":     {"os.RemoveAll(dir)", "os.RemoveAll(dir)"},
	"PutRecord": {"os.Remove(j.Record.File)"},
	"forget": {
		"os.Remove(path)", "os.RemoveAll(b.paths.Data(nodedata.StagingFolder, id))", "os.RemoveAll(b.trialFolder(id))",
		"os.RemoveAll(b.sourcePath(id))", "os.Remove(b.paths.Journal(operationsFolder, id))",
	},
}

// destructiveUses returns the uses of destructive functions in a file, by the function that contains them.
func destructiveUses(file *ast.File) map[string][]string {
	uses := map[string][]string{}
	for _, decl := range file.Decls {
		owner := "a declaration"
		if f, ok := decl.(*ast.FuncDecl); ok {
			owner = f.Name.Name
		}
		calls := map[ast.Expr]ast.Expr{} // by the function that is called
		ast.Inspect(decl, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.CallExpr:
				calls[n.Fun] = n
			case *ast.SelectorExpr:
				receiver := types.ExprString(n.X)
				isMover, isFlag := strings.HasSuffix(receiver, ".data"), receiver == "j" || receiver == "job" // worker.Job.Create
				if destructive.MatchString(n.Sel.Name) && !isMover && !isFlag {
					uses[owner] = append(uses[owner], types.ExprString(cmp.Or(calls[n], ast.Expr(n))))
				}
			}
			return true
		})
	}
	return uses
}

// TestOnlyTheMoverTouchesTheNodesData fails for any new code outside package nodedata that renames or deletes files.
func TestOnlyTheMoverTouchesTheNodesData(t *testing.T) {
	found := map[string][]string{}
	paths := noderig.Must[[]string](t)(fs.Glob(sources, "*.go"))
	paths = append(paths, noderig.Must[[]string](t)(fs.Glob(sources, "startplan/*.go"))...)
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		text := noderig.Must[[]byte](t)(sources.ReadFile(path))
		file := noderig.Must[*ast.File](t)(parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution))
		for owner, uses := range destructiveUses(file) {
			found[owner] = append(found[owner], uses...)
		}
	}
	for owner, uses := range found {
		if !slices.Equal(uses, allowedUses[owner]) {
			t.Errorf("%s uses %q, but only %q is allowed: move the code to package nodedata, "+
				"or add it to allowedUses if it cannot reach the node's data", owner, uses, allowedUses[owner])
		}
	}
	for owner := range allowedUses {
		if found[owner] == nil {
			t.Errorf("%s no longer changes files: remove it from allowedUses", owner)
		}
	}
}

func TestDestructiveUsesAreFound(t *testing.T) {
	for code, want := range map[string]string{
		`func f() { _ = os.RemoveAll(s.paths.Data("state")) }`: `os.RemoveAll(s.paths.Data("state"))`,
		`func f() { go func() { unix.Renameat2(a, b) }() }`:    "unix.Renameat2(a, b)",
		`func f() { layout.DropLeftovers() }`:                  "layout.DropLeftovers()",
		`var remove = os.Remove`:                               "os.Remove",
	} {
		file := noderig.Must[*ast.File](t)(parser.ParseFile(token.NewFileSet(), "", "package p; "+code, 0))
		if got := slices.Concat(slices.Collect(maps.Values(destructiveUses(file)))...); !slices.Equal(got, []string{want}) {
			t.Errorf("%s: found %q", code, got)
		}
	}
}
