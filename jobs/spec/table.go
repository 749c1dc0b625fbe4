package spec

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"roundtable/config"
	"roundtable/internal/textfile"
	"roundtable/internal/textutil"
	"roundtable/internal/tomlfile"
)

const (
	day         = 24 * time.Hour
	maxDuration = 3650 * day
)

// keys lists the keys of each section; "" is the top level.
var keys = map[string][]string{
	"": {"every", "cron", "timezone", "after", "every_blocks", "at_block", "on", "follows", "jitter", "late", "catch_up",
		"member", "holder", "timeout", "stall", "retries", "backoff", "space", "params", "action", "command", "worker",
		"range", "items"},
	"action":  {"account", "name", "permission", "key_file", "not_yet", "data"},
	"command": {"run", "remove", "env", "read", "write", "memory", "output", "reports", "allow_unconfined"},
	"worker":  {"needs", "removes"},
	"range":   {"from", "to", "piece", "parallel"},
	"items":   {"keep"},
}

// table reads typed values from one section. A missing or invalid value yields the default, and an invalid one is
// recorded in the document. Errors never quote values of the wrong type, which may be misplaced secrets.
type table struct {
	doc    *document
	name   string
	repeat int            // 1-based index among [[name]] sections; 0 for [name]
	values map[string]any // nil if the section is missing
}

func (d *document) root() table { return table{doc: d, values: d.values} }

func (t table) has(key string) bool { return t.values[key] != nil }

// fail records a problem with a key's value, and names a pasted character in it.
func (t table) fail(key, hint, format string, args ...any) {
	cause := fmt.Errorf(format, args...)
	switch value := t.values[key].(type) {
	case string, []any:
		cause = textfile.Explain(cause, fmt.Sprint(value))
	}
	t.failKey(key, hint, cause.Error())
}

// failKey records a problem with a key, whatever its value.
func (t table) failKey(key, hint, cause string) {
	t.doc.fail(strings.Trim(t.name+"."+key, "."), t.repeat, hint, cause)
}

// checkPathEnds refuses a pasted character at either end of a path.
func (t table) checkPathEnds(key, path string) {
	if e, found := errors.AsType[*textfile.CharacterError](textfile.CheckPath(path)); found {
		t.failKey(key, e.Advice(), "a path begins or ends with "+e.Name())
	}
}

// section returns a top-level section, after checking its keys.
func (t table) section(name string) table {
	values, ok := t.values[name].(map[string]any)
	if !ok && t.has(name) {
		t.fail(name, "write it as ["+name+"], with its keys on the following lines", "must be a section")
	}
	inner := table{doc: t.doc, name: name, values: values}
	inner.refuseUnknown()
	return inner
}

// sections returns the sections [[name]], or else the one section [name].
func (t table) sections(name string) (all []table) {
	list, repeated := t.values[name].([]any)
	if !repeated {
		return []table{t.section(name)}
	}
	for i, element := range list {
		values, ok := element.(map[string]any)
		if !ok {
			t.fail(name, "write each as [["+name+"]], with its keys on the following lines", "must be a list of sections")
		}
		all = append(all, table{doc: t.doc, name: name, repeat: i + 1, values: values})
		all[i].refuseUnknown()
	}
	return all
}

func (t table) refuseUnknown() {
	for _, key := range slices.Sorted(maps.Keys(t.values)) {
		if !slices.Contains(keys[t.name], key) {
			t.failKey(key, t.suggest(key), textfile.Explain(tomlfile.ErrUnknownKey, key).Error())
		}
	}
}

func (t table) suggest(key string) string {
	switch {
	case t.name == "" && (key == "id" || key == "name"):
		return "a job is named after its file; the name of an action belongs under [action]"
	case slices.Contains(keys[""], key):
		return "move it to the top of the file, above the first [section]"
	}
	for _, section := range slices.Sorted(maps.Keys(keys)) {
		if slices.Contains(keys[section], key) {
			return "move it under [" + section + "]"
		}
	}
	if near := config.Nearest(strings.ToLower(key), keys[t.name]); near != "" {
		return "did you mean " + near + "?"
	}
	return "the keys here are " + strings.Join(keys[t.name], ", ")
}

func (t table) refuse(cause string, keys ...string) {
	for _, key := range keys {
		if t.has(key) {
			t.failKey(key, "remove it", cause)
		}
	}
}

func (t table) require(key, example string) {
	if !t.has(key) {
		t.fail(key, "add a line such as "+key+" = "+example, "is missing")
	}
}

func (t table) text(key string) string {
	text, ok := t.values[key].(string)
	if t.has(key) && (!ok || strings.TrimSpace(text) == "" || strings.ContainsRune(text, 0)) {
		t.fail(key, "write it in quotes, or remove the key", "must be a non-empty string")
	}
	return text
}

func (t table) stringList(key, example string) []string {
	list, ok := t.values[key].([]any)
	var stringList []string
	for _, v := range list {
		text, isString := v.(string)
		stringList = append(stringList, text)
		ok = ok && isString && !strings.ContainsRune(text, 0)
	}
	if t.has(key) && !ok {
		t.fail(key, "for example: "+key+" = "+example, "must be a list of strings")
	}
	return stringList
}

// oneOrMore reads a string or a list of strings. The result is never empty.
func (t table) oneOrMore(key, example string) []string {
	if list, _ := t.values[key].([]any); len(list) == 0 {
		return []string{t.text(key)}
	}
	return t.stringList(key, example)
}

func (t table) flag(key string) bool {
	set, ok := t.values[key].(bool)
	if t.has(key) && !ok {
		t.fail(key, "write it without quotes", "must be true or false")
	}
	return set
}

func (t table) number(key string, fallback, minValue, maxValue uint32) uint32 {
	if !t.has(key) {
		return fallback
	}
	n, ok := t.values[key].(int64)
	if !ok || n < int64(minValue) || n > int64(maxValue) {
		t.fail(key, "write it without quotes or a unit", "must be a whole number from %d to %d", minValue, maxValue)
		return fallback
	}
	return uint32(n)
}

// blocks returns a block number or a number of blocks; 0 if it is missing.
func (t table) blocks(key string, minValue uint32) uint32 {
	return t.number(key, 0, minValue, math.MaxUint32)
}

// millis returns a duration in ms.
func (t table) millis(key string, fallback, minValue time.Duration) int64 {
	if !t.has(key) {
		return fallback.Milliseconds()
	}
	text, _ := t.values[key].(string)
	d, err := textutil.ParseDuration(text)
	switch {
	case err != nil:
		t.fail(key, `for example: "30s", "5m", "24h1s" or "7d"`, "must be a duration with a unit, in quotes")
	case d < minValue || d > maxDuration || (d > 0 && d < time.Millisecond):
		t.fail(key, fmt.Sprintf("write %q or more, and at most ten years", minValue), "%q is out of range", text)
	}
	return d.Milliseconds()
}

func (t table) size(key string, fallback, minValue config.Size) uint64 {
	size := fallback
	if t.has(key) {
		if err := size.UnmarshalText(fmt.Append(nil, t.values[key])); err != nil {
			t.fail(key, "write the unit inside the quotes", "%v", err)
		} else if size < minValue {
			t.fail(key, "a number without a unit means bytes", "must be at least %s", minValue)
		}
	}
	return uint64(size)
}
