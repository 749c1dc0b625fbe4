package abi

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

var (
	errFirehoseEncode = errors.New("an ABI from ParseFirehose can only decode")
	errFirehoseCode   = errors.New("a symbol code contains a quote, a backslash or a control character")

	unsupported = &node{err: errors.New("the ABI does not define a type, or Firehose does not decode it")}
)

// firehoseTypes lists the built-in types that differ in Firehose. A nil node marks an unsupported type.
var firehoseTypes = map[string]*node{
	"bool":   builtIn["uint8"],
	"bitset": nil,
	"null":   {kind: kindNull},
}

// ParseFirehose is like Parse, but uses the dialect of Firehose's Antelope reader, which Firehose consumers rely on.
// The package comment lists the differences. The resulting types cannot encode.
func ParseFirehose(binary []byte) (*ABI, error) {
	def, err := readDefinition(&reader{data: binary, wide: true})
	if err != nil {
		return nil, fmt.Errorf("not an ABI: %w", err)
	}
	return compileFirehose(def), nil
}

// firehoseCompiler has a namespace for each kind of definition, because their precedence depends on the context.
type firehoseCompiler struct {
	aliases, structs, variants compiler
	// objects holds a copy of each variant, restricted to its structs: only those can be an action, a row or a base.
	objects compiler
	// steps caches each alias's immediate target. Looking it up on every use would take quadratic time.
	steps map[string]resolvedName
}

// resolvedName is what a name refers to, ignoring aliases and suffixes.
type resolvedName struct {
	name                        string
	structure, object, standard *node // each may be nil
}

func compileFirehose(def definition) *ABI {
	c := firehoseCompiler{compiler{}, compiler{}, compiler{}, compiler{}, map[string]resolvedName{}}
	aliases := declare(c.aliases, def.Aliases, func(d aliasDef) string { return d.Name })
	structs := declare(c.structs, def.Structs, func(d structDef) string { return d.Name })
	variants := declare(c.variants, def.Variants, func(d variantDef) string { return d.Name })
	objects := declare(c.objects, def.Variants, func(d variantDef) string { return d.Name })
	for i, d := range def.Aliases {
		aliases[i] = node{kind: kindAlias, elem: c.resolve(d.Type)}
		if _, ok := c.steps[d.Name]; !ok {
			c.steps[d.Name] = c.lookup(d.Type)
		}
	}
	for i, d := range def.Structs {
		structs[i] = c.structure(d)
	}
	for i, d := range def.Variants {
		variants[i], objects[i] = c.variant(d)
	}
	for i, d := range def.Aliases {
		aliases[i] = *resolveAlias(&aliases[i], d.Name)
	}
	object := func(name string) *node { return firstSupported(c.lookup(name).object) }
	return &ABI{
		actions:  index(def.Actions, object),
		tables:   index(def.Tables, object),
		results:  index(def.results(), c.resolve),
		size:     def.size(),
		firehose: true,
	}
}

// firstSupported returns the first non-nil node, or unsupported.
func firstSupported(candidates ...*node) *node {
	for _, n := range candidates {
		if n != nil {
			return n
		}
	}
	return unsupported
}

func (c firehoseCompiler) lookup(name string) resolvedName {
	m := resolvedName{name: name, structure: c.structs[name], object: c.objects[name]}
	if m.object == nil {
		m.object = m.structure
	}
	var differs bool
	m.standard, differs = firehoseTypes[name]
	if !differs {
		m.standard = builtIn[name]
	}
	return m
}

// lookupTarget looks up a name, or its target if it is an alias.
func (c firehoseCompiler) lookupTarget(name string) resolvedName {
	if m, ok := c.steps[name]; ok {
		return m
	}
	return c.lookup(name)
}

func (c firehoseCompiler) structure(d structDef) node {
	n := node{kind: kindStruct, fields: make([]field, len(d.Fields))}
	if d.Base != "" {
		n.elem = firstSupported(c.lookupTarget(d.Base).object)
	}
	for i, f := range d.Fields {
		n.fields[i] = newField(f.Name, c.resolve(f.Type))
	}
	return n
}

func (c firehoseCompiler) variant(d variantDef) (all, structs node) {
	all = node{kind: kindVariant, fields: make([]field, len(d.Types))}
	structs = node{kind: kindObjectVariant, fields: make([]field, len(d.Types))}
	for i, name := range d.Types {
		m := c.lookupTarget(name)
		structs.fields[i].typ = firstSupported(m.structure)
		switch {
		case m.structure != nil:
			all.fields[i].typ = m.object
		case m.standard != nil:
			all.fields[i] = newAlternative(m.name, m.standard)
		default:
			all.fields[i].typ = unsupported
		}
	}
	return all, structs
}

// resolve returns the node of a field's type. Suffixes only nest inside an array or through an alias.
func (c firehoseCompiler) resolve(typ string) *node {
	var outermost *node
	link := &outermost
	wrap := func(suffix string, k kind) (found bool) {
		typ, found = strings.CutSuffix(typ, suffix)
		if found {
			*link = &node{kind: k}
			link = &(*link).elem
		}
		return found
	}
	for range maxDepth {
		array := false
		if !wrap("?", kindOptional) {
			wrap("$", kindExtension)
			array = wrap("[]", kindArray)
		}
		if alias := c.aliases[typ]; alias != nil {
			*link = alias
			return outermost
		}
		if !array {
			m := c.lookup(typ)
			*link = firstSupported(c.variants[typ], m.structure, m.standard)
			return outermost
		}
	}
	return &node{err: errDepth}
}

// firehoseText handles the built-in types whose unusual values Firehose formats differently. It returns false for other
// types.
func (d *decoder) firehoseText(n *node) bool {
	switch {
	case n.kind == kindFloat && n.size == 4:
		d.out = strconv.AppendFloat(d.out, float64(math.Float32frombits(uint32(d.uint(4)))), 'f', 17, 32)
	case n.kind == kindTimePoint:
		// Firehose counts nanoseconds in 64 bits, which wrap around in the year 2262.
		nanos := int64(d.uint(8) * 1000)
		micros := nanos / 1000
		if nanos%1000 < 0 {
			micros--
		}
		d.out = appendTime(d.out, kindTimePoint, micros)
	case n.kind == kindSymbolCode:
		code := bytes.TrimRight(d.take(8), "\x00")
		code = code[:min(len(code), 7)]
		if bytes.ContainsFunc(code, func(r rune) bool { return r < ' ' || r == '"' || r == '\\' }) {
			d.fail(errFirehoseCode)
		}
		if !utf8.Valid(code) {
			code = bytes.ToValidUTF8(code, []byte("\uFFFD"))
		}
		d.out = append(d.out, code...)
	default:
		return false
	}
	return true
}
