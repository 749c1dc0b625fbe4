package spec

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// chainTimeLayout is how nodeos formats a time_point: in UTC, without a zone.
const chainTimeLayout = "2006-01-02T15:04:05.999999"

// json returns a table (or a list, if allowed) as compact JSON, with sorted keys and times in the given layout. It
// returns "" if the key is missing. It also accepts a string containing JSON, because TOML has no null and no integer
// above 2^63-1.
func (t table) json(key, timeLayout string, allowList bool) string {
	if !t.has(key) {
		return ""
	}
	value := t.values[key]
	if text, ok := value.(string); ok && json.Valid([]byte(text)) {
		decoder := json.NewDecoder(strings.NewReader(text))
		decoder.UseNumber()
		value = nil
		_ = decoder.Decode(&value) // already validated
	}
	_, isList := value.([]any)
	if _, ok := value.(map[string]any); !ok && (!isList || !allowList) {
		t.fail(key, "for example: "+key+` = { owner = "alice" }`, "must be a table, or a string containing a JSON object")
		return ""
	}
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(t.jsonValue(key, value, timeLayout)); err != nil {
		t.fail(key, "use strings, numbers, lists and tables", "cannot be written as JSON")
	}
	return strings.TrimSpace(out.String())
}

// jsonValue checks a value that will be replicated, and converts its times to strings. Integers stay int64.
func (t table) jsonValue(path string, value any, timeLayout string) any {
	switch v := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			t.refusePrivateKey(path, key)
			v[key] = t.jsonValue(path+"."+key, v[key], timeLayout)
		}
	case []any:
		for i := range v {
			v[i] = t.jsonValue(fmt.Sprintf("%s.%d", path, i), v[i], timeLayout)
		}
	case string:
		t.refusePrivateKey(path, v)
	case float64:
		if math.IsNaN(v) || math.IsInf(v, 0) {
			t.fail(path, "write it as a string, in quotes", "JSON cannot represent this number")
		}
	case time.Time:
		return v.UTC().Format(timeLayout)
	}
	return value
}

// refusePrivateKey keeps a pasted key out of the raft log, which every member stores and every viewer can read.
func (t table) refusePrivateKey(key, text string) {
	if privateKey.MatchString(text) {
		t.fail(key, "put the key into a file with mode 0600, and name that file in action.key_file",
			"contains a private key, which all members and viewers would see")
	}
}
