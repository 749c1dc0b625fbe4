package compat

import (
	"bytes"
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// snapshot returns the API of the module in dir as the source of a single package, in which cluster/control.Plan is
// named Xcluster_control__Plan. apidiff follows an alias only within a package, so this lets it compare a type that
// has moved to another one. Source, unlike export data, stays readable after a Go upgrade.
func snapshot(dir string) ([]byte, error) {
	loaded, err := load(dir, "./...")
	if err != nil {
		return nil, err
	}
	if len(loaded) == 0 {
		return nil, fmt.Errorf("no packages in %s", dir)
	}
	w := writer{
		module: loaded[0].Module.Path, packages: map[string]*types.Package{},
		imports: map[string]bool{}, declarations: map[string]string{},
	}
	for _, p := range loaded {
		if !w.importable(p.Types) {
			continue
		}
		// A constant represents the package itself, which may export nothing.
		name := w.mangle(p.Types, "Package")
		w.declarations[name] = fmt.Sprintf("const %s = %q\n", name, p.Name)
		for _, name := range p.Types.Scope().Names() {
			if obj := p.Types.Scope().Lookup(name); obj.Exported() {
				w.declare(obj)
			}
		}
	}
	out := bytes.NewBufferString("package snapshot\n")
	for _, path := range slices.Sorted(maps.Keys(w.imports)) {
		fmt.Fprintf(out, "import %s %q\n", identifier(path), path)
	}
	for _, name := range slices.Sorted(maps.Keys(w.declarations)) {
		out.WriteString(w.declarations[name])
	}
	return out.Bytes(), nil
}

// writer collects the declarations of a snapshot. Private types are included only where the API exposes them.
type writer struct {
	module       string
	packages     map[string]*types.Package // by path
	imports      map[string]bool
	declarations map[string]string // by mangled name
}

var (
	nonLetters    = regexp.MustCompile(`\W`)
	mangledName   = regexp.MustCompile(`\b[Xx]([a-z0-9_]+?)__`)
	qualifiedName = regexp.MustCompile(`«[^»]+»\.\w+`)
	generatedName = regexp.MustCompile(`#rv\d+`) // the compiler names results in functions that range over a function
	privateFolder = regexp.MustCompile(`^/test(/|$)|/internal(/|$)`)
)

func identifier(text string) string { return nonLetters.ReplaceAllString(text, "_") }

func (w *writer) importable(p *types.Package) bool {
	return p.Name() != "main" && !privateFolder.MatchString(strings.TrimPrefix(p.Path(), w.module))
}

// mangle returns a name for the snapshot, which is exported only if other modules can refer to the original.
func (w *writer) mangle(p *types.Package, name string) string {
	prefix := "x"
	if w.importable(p) && token.IsExported(name) {
		prefix = "X"
	}
	return prefix + identifier(strings.TrimPrefix(p.Path(), w.module+"/")) + "__" + name
}

// unmangle restores the original names in a message.
func unmangle(message string) string {
	return mangledName.ReplaceAllStringFunc(message, func(prefix string) string {
		return strings.ReplaceAll(strings.TrimSuffix(prefix[1:], "__"), "_", "/") + "."
	})
}

// typeString formats a type, and declares or imports the names in it.
func (w *writer) typeString(t types.Type) string {
	text := types.TypeString(t, func(p *types.Package) string {
		w.packages[p.Path()] = p
		return "«" + p.Path() + "»"
	})
	text = generatedName.ReplaceAllString(text, "_")
	return qualifiedName.ReplaceAllStringFunc(text, func(match string) string {
		path, name, _ := strings.Cut(strings.TrimPrefix(match, "«"), "».")
		if strings.HasPrefix(path+"/", w.module+"/") {
			return w.declare(w.packages[path].Scope().Lookup(name))
		}
		w.imports[path] = true
		return identifier(path) + "." + name
	})
}

// declare adds an object to the snapshot and returns its name there.
func (w *writer) declare(obj types.Object) string {
	name := w.mangle(obj.Pkg(), obj.Name())
	if _, ok := w.declarations[name]; ok {
		return name
	}
	w.declarations[name] = "" // ends the recursion of types that refer to themselves
	var text string
	switch obj := obj.(type) {
	case *types.Const:
		text = "const " + name + w.constant(obj)
	case *types.Var:
		text = "var " + name + " " + w.typeString(obj.Type())
	case *types.Func:
		text = "func " + name + w.signature(obj) + " {}"
	case *types.TypeName:
		text = "type " + name + w.typeDeclaration(name, obj)
	}
	w.declarations[name] = text + "\n"
	return name
}

func (w *writer) constant(c *types.Const) string {
	value := c.Val().ExactString()
	if c.Val().Kind() == constant.Float {
		value = "1.0 * " + value // it may be a fraction of integers
	}
	basic, _ := c.Type().(*types.Basic)
	switch {
	case basic == nil || basic.Info()&types.IsUntyped == 0:
		return " " + w.typeString(c.Type()) + " = " + value
	case basic.Kind() == types.UntypedRune:
		return ` = '\x00' + ` + value
	}
	return " = " + value
}

// signature omits the parameters of a private method, which matters only as the seal of an interface.
func (w *writer) signature(f *types.Func) string {
	if !f.Exported() {
		return "()"
	}
	return strings.TrimPrefix(w.typeString(f.Type()), "func")
}

// typeParams formats type parameters for a declaration and for a receiver.
func (w *writer) typeParams(list *types.TypeParamList) (declared, used string) {
	if list.Len() == 0 {
		return "", ""
	}
	for p := range list.TypeParams() {
		declared += p.Obj().Name() + " " + w.typeString(p.Constraint()) + ","
		used += p.Obj().Name() + ","
	}
	return "[" + declared + "]", "[" + used + "]"
}

// typeDeclaration returns what follows the name of a type, including its methods.
func (w *writer) typeDeclaration(name string, obj *types.TypeName) string {
	if alias, ok := obj.Type().(*types.Alias); ok {
		params, _ := w.typeParams(alias.TypeParams())
		return params + " = " + w.typeString(alias.Rhs())
	}
	named := obj.Type().(*types.Named)
	text, _ := w.typeParams(named.TypeParams())
	text += " " + w.underlying(named.Underlying())
	for m := range named.Methods() {
		if !m.Exported() && !seals(m) {
			continue
		}
		_, params := w.typeParams(m.Signature().RecvTypeParams())
		receiver := name + params
		if _, ok := m.Signature().Recv().Type().(*types.Pointer); ok {
			receiver = "*" + receiver
		}
		text += fmt.Sprintf("\nfunc (%s) %s%s {}", receiver, m.Name(), w.signature(m))
	}
	return text
}

// seals reports whether an exported interface requires a private method.
func seals(m *types.Func) bool {
	scope := m.Pkg().Scope()
	return slices.ContainsFunc(scope.Names(), func(name string) bool {
		obj := scope.Lookup(name)
		if !obj.Exported() || !types.IsInterface(obj.Type()) {
			return false
		}
		return types.NewMethodSet(obj.Type()).Lookup(m.Pkg(), m.Name()) != nil
	})
}

func (w *writer) underlying(t types.Type) string {
	var members []string
	switch t := t.(type) {
	case *types.Struct:
		for f := range t.Fields() {
			members = append(members, w.field(f)...)
		}
		if !types.Comparable(t) {
			members = append(members, "_ func()") // the cause may be an omitted field
		}
		return "struct { " + strings.Join(members, "; ") + " }"
	case *types.Interface:
		if t.IsMethodSet() {
			for m := range t.Methods() {
				members = append(members, m.Name()+w.signature(m))
			}
			return "interface { " + strings.Join(members, "; ") + " }"
		}
	}
	return w.typeString(t)
}

// field returns the declarations for a struct field. Mangling would rename an embedded field, so that becomes two: one
// with the original name, and a private alias that promotes its fields and methods.
func (w *writer) field(f *types.Var) (fields []string) {
	if f.Exported() {
		fields = append(fields, f.Name()+" "+w.typeString(f.Type()))
	}
	if f.Embedded() {
		typ := w.typeString(f.Type())
		base := strings.TrimPrefix(typ, "*")
		alias := "embedded_" + identifier(base)
		w.declarations[alias] = "type " + alias + " = " + base + "\n"
		fields = append(fields, strings.TrimSuffix(typ, base)+alias)
	}
	return fields
}
