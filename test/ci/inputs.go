package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// sourceTree has the project's files as they were when the run began, and knows which of them a test depends on.
type sourceTree struct {
	files     []*sourceFile            // sorted by name
	byPackage map[string][]*sourceFile // a file belongs to the nearest folder with Go code
}

type sourceFile struct {
	name    string
	info    fs.FileInfo
	sum     [sha256.Size]byte
	imports []string // packages of this module
	reach   reach
}

// reach says what test code may read or run, besides the packages that it imports.
type reach int

const (
	reachesTree   reach = 1 << iota // it starts programs or leaves its folder
	reachesManual                   // with reachesTree: also the Markdown files
	reachesTests                    // with reachesTree: also the tests of other packages, and this runner
)

// signsOfReach err on the side of running a test again.
var signsOfReach = map[reach]*regexp.Regexp{
	reachesTree:   regexp.MustCompile(`"os/exec"|"\.\.["/]`),
	reachesManual: regexp.MustCompile(`\.md["#]|[/"]docs["/]|"[^"\n]*(release|lay-out)\.sh"`),
	reachesTests:  regexp.MustCompile(`_test\.go"|"\*?\.go"|"go/parser"`),
}

// readTree reads the files that git does not ignore, whether or not they are committed.
func readTree(ctx context.Context) (*sourceTree, error) {
	list, err := command(ctx, nil, "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
	if err != nil {
		return nil, fmt.Errorf("the full tier needs a git checkout: git ls-files: %w", err)
	}
	tree := &sourceTree{byPackage: map[string][]*sourceFile{}}
	packages := map[string]bool{".": true}
	for _, name := range slices.Sorted(strings.SplitSeq(string(list), "\x00")) {
		info, err := os.Stat(name)
		if errors.Is(err, fs.ErrNotExist) || err == nil && !info.Mode().IsRegular() {
			continue
		}
		text, readErr := os.ReadFile(name)
		if err := errors.Join(err, readErr); err != nil {
			return nil, err
		}
		f := &sourceFile{name: name, info: info, sum: sha256.Sum256(text)}
		if path.Ext(name) == ".go" && !strings.Contains(name, "/testdata/") {
			packages[path.Dir(name)] = true
			if err := f.parse(text); err != nil {
				return nil, err
			}
		}
		tree.files = append(tree.files, f)
	}
	for _, f := range tree.files {
		pkg := path.Dir(f.name)
		for !packages[pkg] {
			pkg = path.Dir(pkg)
		}
		tree.byPackage[pkg] = append(tree.byPackage[pkg], f)
	}
	return tree, nil
}

func (f *sourceFile) parse(text []byte) error {
	parsed, err := parser.ParseFile(token.NewFileSet(), f.name, text, parser.ImportsOnly)
	if err != nil {
		return err
	}
	for _, spec := range parsed.Imports {
		if pkg, ok := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), modulePrefix); ok {
			f.imports = append(f.imports, pkg)
		}
	}
	if f.isTest() || strings.HasPrefix(f.name, "test/") || strings.HasSuffix(path.Dir(f.name), "test") {
		for r, sign := range signsOfReach {
			if sign.Match(text) {
				f.reach |= r
			}
		}
	}
	return nil
}

func (f *sourceFile) isTest() bool { return strings.HasSuffix(f.name, "_test.go") }

// within reports whether test code with the given reach may use the file without importing it.
func (f *sourceFile) within(r reach) bool {
	needed := reachesTree
	switch {
	case f.isTest() || strings.HasPrefix(f.name, "test/ci/"):
		needed |= reachesTests
	case path.Ext(f.name) == ".md":
		needed |= reachesManual
	}
	return r&needed == needed
}

// inputs are the files on which a result depends.
type inputs []*sourceFile

// inputsOf returns the inputs of a package's tests. Anything else is a command, which may read any file.
func (tree *sourceTree) inputsOf(pkg string) inputs {
	if tree.byPackage[pkg] == nil {
		return tree.files
	}
	var r reach
	imported, seen := map[string]bool{"go.mod": true, "go.sum": true}, map[string]bool{}
	for pending := []string{pkg}; len(pending) > 0; pending = pending[1:] {
		if seen[pending[0]] {
			continue
		}
		seen[pending[0]] = true
		for _, f := range tree.byPackage[pending[0]] {
			if !f.isTest() || pending[0] == pkg {
				imported[f.name], r, pending = true, r|f.reach, append(pending, f.imports...)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(tree.files), func(f *sourceFile) bool {
		return !imported[f.name] && !f.within(r)
	})
}

// hash identifies the files' contents, the settings with which a step runs, and the environment.
func (in inputs) hash(settings ...string) string {
	h := sha256.New()
	fmt.Fprintln(h, runtime.Version(), runtime.GOARCH, os.Geteuid(), settings)
	variables := testVariables()
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		fmt.Fprintln(h, name, variables[name])
	}
	for _, f := range in {
		fmt.Fprintf(h, "%s %v %x\n", f.name, f.info.Mode(), f.sum)
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

// testVariables returns the variables that change what tests do. One that names a file, such as a real nodeos, also
// has that file's time.
func testVariables() map[string]string {
	variables := map[string]string{"CI": os.Getenv("CI"), "GOFLAGS": os.Getenv("GOFLAGS")}
	for _, variable := range os.Environ() {
		name, value, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "ROUNDTABLE_") || strings.HasPrefix(name, "RAPID_") {
			if info, err := os.Stat(value); err == nil && !info.IsDir() {
				value += fmt.Sprint(" ", info.ModTime().UnixNano())
			}
			variables[name] = value
		}
	}
	return variables
}

// edited returns a file that was written or removed since the run began, or "".
func (in inputs) edited() string {
	for _, f := range in {
		if info, err := os.Stat(f.name); err != nil || !info.ModTime().Equal(f.info.ModTime()) {
			return f.name
		}
	}
	return ""
}
