package abi

import "strings"

// definition is the part of an ABI that conversions need.
type definition struct {
	Version  string       `json:"version"`
	Aliases  []aliasDef   `json:"types"`
	Structs  []structDef  `json:"structs"`
	Actions  []typedName  `json:"actions"`
	Tables   []typedName  `json:"tables"`
	Variants []variantDef `json:"variants"`
	Results  []resultDef  `json:"action_results"`
}

type typedName struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

type aliasDef struct {
	Name string `json:"new_type_name"`
	Type string `json:"type"`
}

type resultDef struct {
	Name string `json:"name"`
	Type string `json:"result_type"`
}

type structDef struct {
	Name   string      `json:"name"`
	Base   string      `json:"base"`
	Fields []typedName `json:"fields"`
}

type variantDef struct {
	Name  string   `json:"name"`
	Types []string `json:"types"`
}

func (d definition) results() []typedName {
	results := make([]typedName, len(d.Results))
	for i, result := range d.Results {
		results[i] = typedName(result)
	}
	return results
}

// size returns an upper bound on the compiled definition's memory use.
func (d definition) size() int {
	const (
		perEntry    = 384 // a field or a map entry, and a node with an error
		perNameByte = 8   // the name, and its label with every byte escaped
		perSuffix   = 96  // a node
	)
	size := 4 * perEntry
	add := func(name, typ string) {
		suffixes := strings.Count(typ, "]") + strings.Count(typ, "?") + strings.Count(typ, "$")
		size += perEntry + perNameByte*len(name) + perSuffix*min(suffixes, 2*maxDepth)
	}
	for _, alias := range d.Aliases {
		add("", alias.Type)
	}
	for _, s := range d.Structs {
		add("", s.Base)
		for _, f := range s.Fields {
			add(f.Name, f.Type)
		}
	}
	for _, v := range d.Variants {
		add("", "")
		for _, typ := range v.Types {
			add(typ, typ)
		}
	}
	for _, names := range [][]typedName{d.Actions, d.Tables, d.results()} {
		for _, n := range names {
			add(n.Name, n.Type)
		}
	}
	return size
}

// readDefinition reads nodeos' abi_def. It ignores the sections that later versions append.
func readDefinition(r *reader) (definition, error) {
	text := func() string { return string(r.blob()) }
	name := func() string { return string(AppendName(nil, r.uint(8))) }

	def := definition{Version: text()}
	def.Aliases = list(r, func() aliasDef { return aliasDef{text(), text()} })
	def.Structs = list(r, func() structDef {
		return structDef{text(), text(), list(r, func() typedName { return typedName{text(), text()} })}
	})
	def.Actions = list(r, func() typedName {
		action := typedName{name(), text()}
		r.blob() // the Ricardian contract
		return action
	})
	def.Tables = list(r, func() typedName {
		table := name()
		r.blob()        // the index's type
		list(r, r.blob) // the keys' names
		list(r, r.blob) // and types
		return typedName{table, text()}
	})
	// Ricardian clauses, error messages and extensions: each is a key and a blob.
	for _, skipKey := range []func(){func() { r.blob() }, func() { r.take(8) }, func() { r.take(2) }} {
		list(r, func() []byte { skipKey(); return r.blob() })
	}
	if len(r.data) > 0 {
		def.Variants = list(r, func() variantDef { return variantDef{text(), list(r, text)} })
	}
	if len(r.data) > 0 {
		def.Results = list(r, func() resultDef { return resultDef{name(), text()} })
	}
	return def, r.err
}

// list reads a count and that many elements. The count is untrusted, so read must consume data or fail.
func list[T any](r *reader, read func() T) (all []T) {
	for n := r.varuint(); n > 0 && r.err == nil; n-- {
		all = append(all, read())
	}
	return all
}
