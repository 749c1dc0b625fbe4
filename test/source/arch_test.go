// Package source checks the rules for the source tree, which it reads but does not compile.
package source

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// module is the name in go.mod.
const module = "roundtable"

// folders is the top level. It gains no folder: a feature goes below the noun that it belongs to.
const folders = "api backup chain cluster cmd config deploy docs drill fsm internal jobs manager node test"

// layers lists the folders from the bottom up. A package imports only its own layer and lower ones. The longest folder
// that contains it decides its layer.
var layers = []string{
	"internal docs",
	"chain",
	"fsm api/wire api/client",
	"node backup cluster/health cluster/production cluster/sharedconf api/public", // engines that know no raft
	"config",
	"cluster jobs/schedule",
	"api",
	"node/local node/update backup/runner backup/nodedata jobs manager/reading", // a member's features
	"manager",
	"drill",
	"cmd deploy docs/examples",
	"test",
}

// independent lists the folders that may import less than their layer allows, with all that they may import.
var independent = map[string]string{
	"fsm":                "chain",               // it is pure
	"cluster/production": "chain api/wire",      // likewise
	"docs/examples":      "api/client api/wire", // as a user's program is
	"drill/checker":      "",                    // a verdict must not depend on the code that it judges
	"test/baseline":      "",
}

// only lists the folders that may use otherwise forbidden imports. Raft: cluster, the drills' reader of raft logs, the baseline that the
// drills compare with, and the simulator. Processes: node, attach, which tries nodeos as another user,
// the launcher of jobs, the drills, which start complete managers, config, which looks up programs, and the Debian package, which asks go for the modules.
// Templates: tests only, because templates look up methods by name, so that the linker would keep every exported method of all libraries, a
// quarter of the program.
var only = []struct {
	imported string
	folders  []string
	inTests  bool // whether the rule also applies to test files
}{
	{"github.com/hashicorp/raft", []string{"cluster", "drill/replay", "test/baseline", "test/sim"}, true},
	{"os/exec", []string{"node", "drill", "cmd", "test", "config", "deploy", "internal/child", "jobs", "docs/examples"}, false},
	{"github.com/prometheus/procfs", []string{"internal/proc"}, true},
	{"github.com/labstack/echo", []string{"api", "cmd"}, false},
	{"github.com/spf13/cobra", []string{"cmd"}, false},
	{"text/template", []string{"test"}, false},
	{"html/template", []string{"test"}, false},
}

type source struct {
	file    string // relative to the module
	dir     string // the package's folder, relative to the module
	isTest  bool
	imports []string
	doc     bool
}

// sources parses the package clauses and imports of the whole tree, which need not compile.
func sources(t *testing.T) []source {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	var all []source
	err = filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		name := d.Name()
		if d.IsDir() {
			if file != root && (strings.HasPrefix(name, ".") || strings.HasPrefix(name, "_") || name == "testdata" || name == "vendor" || name == "bin") {
				return filepath.SkipDir
			}
			return nil
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly|parser.ParseComments)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, file)
		if err != nil {
			return err
		}
		rel = filepath.ToSlash(rel)
		s := source{file: rel, dir: path.Dir(rel), isTest: strings.HasSuffix(name, "_test.go"), doc: documented(f)}
		for _, i := range f.Imports {
			p, err := strconv.Unquote(i.Path.Value)
			if err != nil {
				return err
			}
			s.imports = append(s.imports, p)
		}
		all = append(all, s)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if len(all) < 10 {
		t.Fatalf("found only %d files", len(all))
	}
	return all
}

// documented reports whether the file has a package comment in godoc's form.
func documented(f *ast.File) bool {
	if f.Doc == nil {
		return false
	}
	text := f.Doc.Text()
	name := strings.TrimSuffix(f.Name.Name, "_test")
	return strings.HasPrefix(text, "Package "+name+" ") || name == "main" && strings.HasPrefix(text, "Command ")
}

// within reports whether p is the folder or below it.
func within(p, folder string) bool { return p == folder || strings.HasPrefix(p, folder+"/") }

// layerOf returns the index in layers of a package's folder, or -1.
func layerOf(dir string) int {
	for ; dir != "."; dir = path.Dir(dir) {
		hasDir := func(layer string) bool { return slices.Contains(strings.Fields(layer), dir) }
		if i := slices.IndexFunc(layers, hasDir); i >= 0 {
			return i
		}
	}
	return -1
}

// ownImports returns the folders of this module that a file of the product imports, and none for a test.
func (s source) ownImports() (dirs []string) {
	if s.isTest || strings.HasSuffix(s.dir, "test") {
		return nil
	}
	for _, i := range s.imports {
		if dir, ours := strings.CutPrefix(i, module+"/"); ours {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

func TestNoImportPointsUpwards(t *testing.T) {
	for _, s := range sources(t) {
		if layerOf(s.dir) < 0 {
			t.Errorf("%s is in no layer", s.file)
		}
		for _, dir := range s.ownImports() {
			if layerOf(dir) > layerOf(s.dir) {
				t.Errorf("%s imports %s, which is in a higher layer", s.file, dir)
			}
		}
	}
}

func TestIndependentPackagesStaySo(t *testing.T) {
	for _, s := range sources(t) {
		for folder, allowed := range independent {
			if !within(s.dir, folder) {
				continue
			}
			for _, dir := range s.ownImports() {
				if !within(dir, folder) && !slices.Contains(strings.Fields(allowed), dir) {
					t.Errorf("%s imports %s: %s may import only %q", s.file, dir, folder, allowed)
				}
			}
		}
	}
}

// Understanding the lease must never require understanding raft, restarts or backups.
func TestTheLeaseKnowsNeitherRaftNorOperations(t *testing.T) {
	for _, s := range sources(t) {
		for _, dir := range s.ownImports() {
			if s.dir == "cluster/control" && (dir == "cluster" || dir == "cluster/operations") {
				t.Errorf("%s imports %s", s.file, dir)
			}
		}
	}
}

func TestNoNewTopLevelFolder(t *testing.T) {
	for _, s := range sources(t) {
		if top, _, _ := strings.Cut(s.dir, "/"); !slices.Contains(strings.Fields(folders), top) {
			t.Errorf("%s is in a new top-level folder: put it below an existing one", s.file)
		}
	}
}

func TestWhoAloneMayImport(t *testing.T) {
	for _, s := range sources(t) {
		for _, o := range only {
			if s.isTest && !o.inTests {
				continue
			}
			for _, i := range s.imports {
				if !strings.HasPrefix(i, o.imported) {
					continue
				}
				allowed := false
				for _, folder := range o.folders {
					allowed = allowed || within(s.dir, folder)
				}
				if within(s.dir, "cluster/control") || within(s.dir, "cluster/operations") || within(s.dir, "cluster/health") {
					allowed = false // they plan and report; they neither replicate nor start processes
				}
				if !allowed {
					t.Errorf("%s imports %s: only %v may", s.file, i, o.folders)
				}
			}
		}
	}
}

func TestEveryPackageIsDocumented(t *testing.T) {
	documented, all := map[string]bool{}, map[string]bool{}
	for _, s := range sources(t) {
		all[s.dir] = true
		documented[s.dir] = documented[s.dir] || s.doc
	}
	for dir := range all {
		if !documented[dir] {
			t.Errorf("package %s has no package comment that begins with \"Package NAME\" (or \"Command NAME\" for a program)", dir)
		}
	}
}
