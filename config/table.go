package config

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"roundtable/internal/tomlfile"
)

// A table of tables, such as [backup.repositories.NAME], is a single key whose value is a map of structs. All its
// entries share one Class (class.go). The table is only ever compared, copied (by Adopt) or overridden (as TOML, from
// the environment or a flag) as a whole, but it is validated key by key.

// tableEntryType returns the element type if t is a table of tables.
func tableEntryType(t reflect.Type) (reflect.Type, bool) {
	if t.Kind() != reflect.Map || t.Elem().Kind() != reflect.Struct {
		return nil, false
	}
	return t.Elem(), true
}

// entryFields lists the keys of one table entry. Their values are copies.
func (f field) entryFields(name string) []field {
	t, ok := tableEntryType(f.value.Type())
	if !ok {
		return nil
	}
	entry := reflect.New(t).Elem()
	if existing := f.value.MapIndex(reflect.ValueOf(name)); existing.IsValid() {
		entry.Set(existing)
	}
	list := fieldsOf(entry, f.key+"."+name+".")
	for i := range list {
		list[i].class = f.class
	}
	return list
}

// putTable stores a table of tables and reports all its problems.
func (c *Config) putTable(f field, v any, origin string, found *problems) {
	bad := func(key, message, hint string) {
		*found = append(*found, &Problem{File: origin, Key: key, Message: message, Hint: hint})
	}
	table, ok := v.(map[string]any)
	if !ok {
		bad(f.key, "must be a table", "add a section ["+f.key+".NAME]")
		return
	}
	t, _ := tableEntryType(f.value.Type())
	all := reflect.MakeMap(f.value.Type())
	for _, name := range slices.Sorted(maps.Keys(table)) {
		key := f.key + "." + name
		c.origin[key] = origin
		inner, ok := table[name].(map[string]any)
		if !ok {
			hint := "write a section [" + key + "]"
			if n := Nearest(name, names(f.entryFields(""))); n != "" {
				hint = "write it in a section [" + f.key + ".NAME]"
			}
			bad(key, "must be a section", hint)
			continue
		}
		entry := reflect.New(t).Elem()
		fields := fieldsOf(entry, key+".")
		for _, k := range slices.Sorted(maps.Keys(inner)) {
			i := slices.IndexFunc(fields, func(o field) bool { return o.key == key+"."+k })
			if i < 0 || strings.Contains(k, ".") {
				hint := "the keys are " + strings.Join(names(fields), ", ")
				if n := Nearest(k, names(fields)); n != "" {
					hint = "did you mean " + n + "?"
				}
				bad(key+"."+tomlfile.Printable(k), unknownKey(k), hint)
				continue
			}
			c.origin[fields[i].key] = origin
			if err := fields[i].put(inner[k]); err != nil {
				*found = append(*found, &Problem{File: origin, Key: fields[i].key, Value: fields[i].showRaw(inner[k]), Message: err.Error(), Hint: seeReference})
			}
		}
		all.SetMapIndex(reflect.ValueOf(name), entry)
	}
	f.value.Set(all)
}

// names returns the last component of each key.
func names(fields []field) []string {
	list := make([]string, len(fields))
	for i, f := range fields {
		list[i] = f.key[strings.LastIndexByte(f.key, '.')+1:]
	}
	return list
}

const seeReference = "see the configuration keys in the documentation: reference/config.md"
