package config

import (
	"reflect"
	"slices"
	"strings"

	"roundtable/internal/hint"
)

// Class determines when a changed key takes effect in a running manager.
type Class string

// The classes. Each configuration field declares its class in a change tag.
const (
	Live      Class = "live"    // immediately
	AtNode    Class = "node"    // when this member's node next starts
	AtManager Class = "manager" // when this manager next starts
)

// adaptiveKeys follow the chain unless they are set, so setting one is a change even if its stored value stays the same.
var adaptiveKeys = []string{"node.snapshot_every", "upgrade.min_ready"}

// Changes returns the keys of a class whose values differ between the two configurations, in declaration order.
func (c *Config) Changes(to *Config, class Class) []string {
	var list []string
	others := to.fields()
	for i, f := range c.fields() {
		toggled := slices.Contains(adaptiveKeys, f.key) && c.set[f.key] != to.set[f.key]
		if f.class == class && (toggled || !equalValues(f.value, others[i].value)) {
			list = append(list, f.key)
		}
	}
	return list
}

// equalValues treats empty and nil as equal.
func equalValues(a, b reflect.Value) bool {
	if k := a.Kind(); (k == reflect.Slice || k == reflect.Map) && a.Len() == 0 && b.Len() == 0 {
		return true
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}

// Adopt returns a copy of c in which the keys of the given classes have another configuration's values. Use
// Check to validate the result.
func (c *Config) Adopt(from *Config, classes ...Class) *Config {
	next := *c
	others := from.fields()
	for i, f := range next.fields() {
		for _, class := range classes {
			if f.class == class {
				f.value.Set(others[i].value)
			}
		}
	}
	next.set = from.set
	next.origin = from.origin
	return &next
}

// Check validates a configuration whose defaults are already filled in.
func (c *Config) Check() error { return c.validate() }

// Words formats the problems in err and their hints on one line, for the log and the history. It lists at most limit
// problems, and includes no secrets.
func Words(err error, limit int) string {
	all := Problems(err)
	var list []string
	for i, p := range all {
		if i == limit {
			list = append(list, "and more")
			break
		}
		list = append(list, hint.Text(p))
	}
	if len(all) == 0 {
		return err.Error()
	}
	return strings.Join(list, "; ")
}
