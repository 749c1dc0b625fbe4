package compat

import (
	"fmt"
	"go/types"
	"slices"
	"strings"
)

// exports returns the names for something that apidiff reports as added to a snapshot. apidiff does not look into a new
// type, whose fields and methods are exports too.
func exports(snapshot *types.Package, subject string) []string {
	subject, _, _ = strings.Cut(subject, ", method set of ") // a promoted method
	name := unmangle(strings.NewReplacer("(*", "", ")", "").Replace(subject))
	switch obj := snapshot.Scope().Lookup(subject).(type) {
	case *types.Const:
		return []string{strings.TrimSuffix(name, ".Package")}
	case *types.TypeName:
		names := []string{name}
		for _, member := range members(obj.Type()) {
			names = append(names, name+"."+member)
		}
		return names
	}
	return []string{name}
}

// members returns the exported fields and methods of a type.
func members(t types.Type) (names []string) {
	if s, ok := t.Underlying().(*types.Struct); ok {
		for f := range s.Fields() {
			if f.Exported() {
				names = append(names, f.Name())
			}
		}
	}
	if !types.IsInterface(t) {
		t = types.NewPointer(t)
	}
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() {
			names = append(names, m.Obj().Name())
		}
	}
	return names
}

// checkAdded compares the new exports with the lines of a ".added" file, which have the form "NAME: REASON".
func checkAdded(added, lines []string) (problems []string) {
	listed := map[string]bool{}
	for _, line := range lines {
		name, reason, _ := strings.Cut(line, ":")
		switch {
		case listed[name]:
			problems = append(problems, fmt.Sprintf("%s is listed twice", name))
		case !slices.Contains(added, name):
			problems = append(problems, fmt.Sprintf("%s is not a new export: remove its line", name))
		case strings.TrimSpace(reason) == "":
			problems = append(problems, fmt.Sprintf("%s is listed without a reason", name))
		}
		listed[name] = true
	}
	for _, name := range added {
		if !listed[name] {
			problems = append(problems, fmt.Sprintf("%s is a new export: make it private, or list it with its reason", name))
		}
	}
	return problems
}
