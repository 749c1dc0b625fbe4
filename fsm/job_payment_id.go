package fsm

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// PaymentID identifies what an action job does: its actions, with their data and permissions. It ignores the job's
// name, its key files, and how its file is written. The digests are stored, so their input must never change.
//
// An action's data is a table or a list, and only the contract's ABI says which field a position stands for. So a table
// and a list count as equal if they have the same values.
type PaymentID struct {
	Values string `json:"values"`          // digest of the actions, without the names and positions of the values
	Layout string `json:"layout"`          // digest that includes them
	Lists  int    `json:"lists,omitempty"` // how many actions have their data as a list

	Program string `json:"program,omitempty"` // Job.Program
}

func (id PaymentID) sameActions(other PaymentID) bool {
	return id.Values == other.Values && (id.Layout == other.Layout || id.Lists != other.Lists)
}

func paymentIDOf(j Job) PaymentID {
	id := PaymentID{Program: j.Program}
	var values, layouts []string
	for _, a := range j.Spec.Actions() {
		var signers []string
		for _, s := range a.Signers() {
			signers = append(signers, s.Actor+"@"+s.Permission)
		}
		action := a.Account + "::" + a.Name + unorderedText(signers)
		data := decodeData(a.Data)
		if _, isList := data.([]any); isList {
			id.Lists++
		}
		values = append(values, action+valuesText(data))
		layouts = append(layouts, action+canonicalText(data))
	}
	params := ""
	if j.Spec.HasProgram { // nothing else reads them
		params = canonicalText(decodeData(j.Spec.Params))
	}
	id.Values = shortDigest(unorderedText(values) + params)
	id.Layout = shortDigest(unorderedText(layouts) + params)
	return id
}

// decodeData returns nil for the data that a program supplies.
func decodeData(text string) (data any) {
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	_ = decoder.Decode(&data) // JobSpec.Check has accepted it
	return data
}

// valuesText is like canonicalText, without the names and positions of the outermost values.
func valuesText(data any) string {
	var texts []string
	switch data := data.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(data)) {
			texts = append(texts, canonicalText(data[key]))
		}
	case []any:
		for _, value := range data {
			texts = append(texts, canonicalText(value))
		}
	default:
		return canonicalText(data)
	}
	return unorderedText(texts)
}

// canonicalText returns the same text for the spellings of a JSON value. A number equals the string that contains it.
func canonicalText(value any) string {
	var texts []string
	switch value := value.(type) {
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			texts = append(texts, key, canonicalText(value[key]))
		}
		return "table" + orderedText(texts)
	case []any:
		for _, element := range value {
			texts = append(texts, canonicalText(element))
		}
		return "list" + orderedText(texts)
	case json.Number:
		return "=" + canonicalNumber(value.String())
	case string:
		return "=" + canonicalAmount(value)
	case bool:
		if value {
			return "=1"
		}
		return "=0"
	}
	return "null"
}

// canonicalNumber removes the zeros at the end of a fraction.
func canonicalNumber(text string) string {
	if !strings.Contains(text, ".") || strings.ContainsAny(text, "eE") {
		return text
	}
	return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
}

// canonicalAmount removes the spaces and leading zeros of a token amount. Other text is unchanged.
func canonicalAmount(text string) string {
	const digits, capitals = "0123456789.", "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
	number, symbol, _ := strings.Cut(strings.Trim(text, " "), " ")
	symbol = strings.TrimLeft(symbol, " ")
	if symbol == "" || strings.Trim(number, digits) != "" || strings.Trim(symbol, capitals) != "" {
		return text
	}
	return strings.TrimLeft(number, "0") + " " + symbol
}

func unorderedText(texts []string) string { return orderedText(slices.Sorted(slices.Values(texts))) }

// orderedText joins texts so that different lists give different results.
func orderedText(texts []string) string {
	var joined []byte
	for _, text := range texts {
		joined = fmt.Appendf(joined, "%d:%s", len(text), text)
	}
	return "(" + string(joined) + ")"
}

// shortDigest is the 64-bit FNV-1a hash. Only admins define jobs, so it need not resist forgery.
func shortDigest(text string) string {
	const offset, prime = 14695981039346656037, 1099511628211
	sum := uint64(offset)
	for _, b := range []byte(text) {
		sum = (sum ^ uint64(b)) * prime
	}
	return fmt.Sprintf("%016x", sum)
}
