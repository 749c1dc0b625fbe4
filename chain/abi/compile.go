package abi

import (
	"fmt"
	"strconv"
	"strings"
)

// compiler maps the names that an ABI defines to their nodes. It does not recurse, so no ABI can exhaust the stack.
type compiler map[string]*node

func compile(def definition) (*ABI, error) {
	if !strings.HasPrefix(def.Version, "eosio::abi/1.") {
		return nil, fmt.Errorf("the ABI has version %.32q, not eosio::abi/1.x", def.Version)
	}
	c := compiler{}
	aliases := declare(c, def.Aliases, func(d aliasDef) string { return d.Name })
	structs := declare(c, def.Structs, func(d structDef) string { return d.Name })
	variants := declare(c, def.Variants, func(d variantDef) string { return d.Name })
	for i, d := range def.Aliases {
		aliases[i] = node{kind: kindAlias, elem: c.resolve(d.Type)}
	}
	for i, d := range def.Structs {
		structs[i] = c.structure(d)
	}
	for i, d := range def.Variants {
		variants[i] = c.variant(d)
	}
	for i, d := range def.Aliases {
		aliases[i] = *resolveAlias(&aliases[i], d.Name)
	}
	return &ABI{
		actions: index(def.Actions, c.resolve),
		results: index(def.results(), c.resolve),
		tables:  index(def.Tables, c.resolve),
		size:    def.size(),
	}, nil
}

// declare returns an empty node for each definition, so that types can refer to each other in any order.
func declare[T any](c compiler, defs []T, name func(T) string) []node {
	nodes := make([]node, len(defs))
	for i, d := range defs {
		if c[name(d)] == nil {
			c[name(d)] = &nodes[i]
		}
	}
	return nodes
}

func (c compiler) structure(d structDef) node {
	n := node{kind: kindStruct, fields: make([]field, len(d.Fields))}
	if d.Base != "" {
		n.elem = c.resolve(d.Base)
	}
	canEnd := true
	for i := len(d.Fields) - 1; i >= 0; i-- {
		typ, extension := strings.CutSuffix(d.Fields[i].Type, "$")
		canEnd = canEnd && extension
		n.fields[i] = newField(d.Fields[i].Name, c.resolve(typ))
		n.fields[i].extension = extension
		n.fields[i].canEnd = canEnd
	}
	return n
}

func (c compiler) variant(d variantDef) node {
	n := node{kind: kindVariant, fields: make([]field, len(d.Types))}
	for i, name := range d.Types {
		n.fields[i] = newAlternative(name, c.resolve(name))
	}
	return n
}

func index(names []typedName, resolve func(string) *node) map[string]*node {
	types := make(map[string]*node, len(names))
	for _, d := range names {
		if types[d.Name] == nil {
			types[d.Name] = resolve(d.Type)
		}
	}
	return types
}

// resolve returns the node for a type name, which may have suffixes, as in asset[]?.
func (c compiler) resolve(typ string) *node {
	var outermost *node
	link := &outermost
	for range maxDepth {
		inner, wrapper := cutSuffix(typ)
		if wrapper == nil {
			*link = c.named(typ)
			return outermost
		}
		*link = wrapper
		typ = inner
		link = &wrapper.elem
	}
	return &node{err: errDepth}
}

// cutSuffix removes the type's last suffix. wrapper is the suffix's node, with elem unset, or nil if there is none.
func cutSuffix(typ string) (inner string, wrapper *node) {
	if inner, ok := strings.CutSuffix(typ, "?"); ok {
		return inner, &node{kind: kindOptional}
	}
	if inner, ok := strings.CutSuffix(typ, "[]"); ok {
		return inner, &node{kind: kindArray}
	}
	if open := strings.LastIndexByte(typ, '['); open >= 0 && strings.HasSuffix(typ, "]") {
		if size, err := strconv.ParseUint(typ[open+1:len(typ)-1], 10, 32); err == nil {
			return typ[:open], &node{kind: kindFixedArray, size: size}
		}
	}
	return typ, nil
}

func (c compiler) named(name string) *node {
	own := c[name]
	standard := builtIn[name]
	switch {
	case own != nil && (standard == nil || name == "bitset"): // older contracts were free to use this name
		return own
	case standard != nil:
		return standard
	}
	return &node{err: fmt.Errorf("the ABI does not define the type %.64q", name)}
}

func resolveAlias(n *node, name string) *node {
	for range maxDepth {
		if n.kind != kindAlias {
			return n
		}
		n = n.elem
	}
	return &node{err: fmt.Errorf("the ABI's alias %.64q leads only to other aliases", name)}
}
