// Package compat checks that programs written against a release still compile, and that the API does not grow by
// accident. It is a module of its own, so that the product does not depend on apidiff.
//
// Only the packages that the manual offers are checked: see isPromised. All other names change freely.
//
// testdata has the API of each release as compressed Go source (see snapshot.go). As in Go's own promise, struct
// literals without field names are not covered.
//
// The newest release also has a file that ends in ".added". It lists each package, name, field and method that was
// exported since then, with its reason. To freeze the working tree as a release, run in this folder:
//
//	go test -count=1 -run Releases -freeze v0.1.0
package compat

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// changes is the difference between two snapshots.
type changes struct {
	breaks []string // apidiff's messages
	added  []string // new exports, such as api/wire.Member.Node; sorted
}

// promisedPackages are those on which users' programs may rely.
var promisedPackages = []string{"api/client", "api/wire", "chain", "chain/abi", "node/reader"}

// isPromised reports whether a change or a new export, which begins with its package, belongs to one of them.
func isPromised(change string) bool {
	path, _, _ := strings.Cut(strings.TrimPrefix(change, "(*"), ".")
	return slices.Contains(promisedPackages, path)
}

// compare compares two snapshots. Their imports are resolved in the module in dir.
func compare(dir string, before, after []byte) (changes, error) {
	fset := token.NewFileSet()
	var files []*ast.File
	var paths []string
	for _, source := range [][]byte{before, after} {
		file, err := parser.ParseFile(fset, "snapshot.go", source, parser.SkipObjectResolution)
		if err != nil {
			return changes{}, err
		}
		files = append(files, file)
		for _, spec := range file.Imports {
			paths = append(paths, strings.Trim(spec.Path.Value, `"`))
		}
	}
	imported, err := load(dir, paths...)
	if err != nil {
		return changes{}, err
	}
	config := types.Config{Importer: importer(imported), IgnoreFuncBodies: true}
	var checked [2]*types.Package
	for i, file := range files {
		if checked[i], err = config.Check("snapshot", fset, []*ast.File{file}, nil); err != nil {
			return changes{}, err
		}
	}
	var found changes
	for _, change := range apidiff.Changes(checked[0], checked[1]).Changes {
		if !change.Compatible {
			found.breaks = append(found.breaks, unmangle(change.Message))
		} else if subject, ok := strings.CutSuffix(change.Message, ": added"); ok {
			found.added = append(found.added, exports(checked[1], subject)...)
		}
	}
	slices.Sort(found.added)
	found.added = slices.Compact(found.added)
	return found, nil
}

// load returns the types of the packages that match the patterns.
func load(dir string, patterns ...string) ([]*packages.Package, error) {
	if len(patterns) == 0 {
		return nil, nil
	}
	const mode = packages.NeedName | packages.NeedTypes | packages.NeedModule
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: mode}, patterns...)
	for _, p := range loaded {
		for _, problem := range p.Errors {
			err = errors.Join(err, problem)
		}
	}
	return loaded, err
}

type importer []*packages.Package

// Import implements types.Importer.
func (loaded importer) Import(path string) (*types.Package, error) {
	for _, p := range loaded {
		if p.PkgPath == path {
			return p.Types, nil
		}
	}
	return nil, fmt.Errorf("package %s was not loaded", path)
}
