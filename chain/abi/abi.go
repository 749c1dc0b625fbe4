package abi

import (
	"encoding/json"
	"errors"
	"fmt"
)

// ABI is the compiled interface of a contract. It is immutable and safe for concurrent use.
type ABI struct {
	actions, results, tables map[string]*node
	size                     int
	firehose                 bool
}

// Type is the type of an action's data, of its result, or of a table's rows. Conversions with the zero Type fail.
type Type struct {
	root     *node
	firehose bool
}

var errNoType = errors.New("the ABI has no such type")

// Parse reads an ABI in the binary form of setabi and get_raw_abi. It keeps no reference to binary.
//
// An undefined type, or one defined only in terms of itself, is not an error here; only the conversions that reach it
// fail. If two definitions have the same name, the first wins.
func Parse(binary []byte) (*ABI, error) {
	def, err := readDefinition(&reader{data: binary})
	if err != nil {
		return nil, fmt.Errorf("not an ABI: %w", err)
	}
	return compile(def)
}

// ParseJSON is Parse for the JSON form of an .abi file.
func ParseJSON(text []byte) (*ABI, error) {
	var def definition
	if err := json.Unmarshal(text, &def); err != nil {
		return nil, fmt.Errorf("not an ABI: %w", err)
	}
	return compile(def)
}

// Size returns an upper bound on the ABI's memory use, in bytes. It depends only on the ABI's content.
func (a *ABI) Size() int { return a.size }

// Action returns the type of an action's data, and whether the ABI has that action.
func (a *ABI) Action(name string) (Type, bool) { return a.lookup(a.actions, name) }

// Result returns the type of an action's return value, and whether the ABI declares one.
func (a *ABI) Result(action string) (Type, bool) { return a.lookup(a.results, action) }

// Table returns the type of a table's rows, and whether the ABI has that table.
func (a *ABI) Table(name string) (Type, bool) { return a.lookup(a.tables, name) }

func (a *ABI) lookup(types map[string]*node, name string) (Type, bool) {
	n, ok := types[name]
	return Type{n, a.firehose}, ok
}

// Encode returns the binary form of one JSON value. As in cleos, a struct may be given as a list of its values, an
// integer may be written as 7312.0, and a whole number is accepted for a string. Unlike cleos, Encode rejects unknown,
// repeated and missing fields, out-of-range numbers, and times that would need rounding. An error begins with the
// field's path, such as quotes[2].pair, and never quotes a value.
func (t Type) Encode(text []byte) ([]byte, error) {
	if t.root == nil {
		return nil, errNoType
	}
	if t.firehose {
		return nil, errFirehoseEncode
	}
	v, err := parseValue(text)
	if err != nil {
		return nil, err
	}
	e := encoder{out: []byte{}, budget: limitFor(len(text))}
	if err := e.value(t.root, v, 0, true); err != nil {
		return nil, err
	}
	return e.out, nil
}

// AppendJSON appends the JSON form of data to dst. On an error it returns dst at its original length. Like a contract,
// it ignores data after the end of the value. If dst has room, only WebAuthn values and errors allocate.
func (t Type) AppendJSON(dst, data []byte) ([]byte, error) {
	out, _, err := t.AppendJSONWithin(dst, data, maxOutput)
	return out, err
}

// AppendJSONWithin is like AppendJSON, for callers that share one work budget across many conversions. It fails if it
// needs more than budget, and returns what it spent, even on error. Each byte of JSON, and each step without output,
// costs one unit. The last value may overshoot the budget.
func (t Type) AppendJSONWithin(dst, data []byte, budget int) (out []byte, spent int, err error) {
	if t.root == nil {
		return dst, 0, errNoType
	}
	limit := len(dst) + min(budget, limitFor(len(data)))
	d := decoder{reader: reader{data: data, wide: t.firehose}, out: dst, limit: limit, firehose: t.firehose}
	d.value(t.root, 0)
	spent = len(d.out) - len(dst) + limit - d.limit
	if !d.fits(0) {
		return d.out[:len(dst)], spent, d.err
	}
	return d.out, spent, nil
}
