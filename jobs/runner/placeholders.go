package runner

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"

	"roundtable/fsm"
)

// States and places are stored as they are reported. Earlier releases stored placeholders such as ***API_KEY*** for a
// command's secrets, and the command must still get the values back. New text may look the same, for example a memo
// from the chain, and must stay as it is. So new text that looks like a placeholder is marked, and only text without
// the mark is expanded.

var (
	placeholderPattern = regexp.MustCompile(`\*\*\*\w+(\.\d+)?\*\*\*`)
	jsonStringPattern  = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
)

// verbatimStateMark precedes the JSON of a marked state. Earlier releases stored only compact JSON, and ignore the
// space. Unlike a field, it therefore works before an upgrade is finalized.
const verbatimStateMark = " "

// storedState returns compact JSON as the cluster stores it.
func storedState(state string) string {
	if placeholderPattern.MatchString(state) {
		return verbatimStateMark + state
	}
	return state
}

// expandState returns a stored state as its job reported it.
func expandState(stored string, placeholders *strings.Replacer) string {
	if state, marked := strings.CutPrefix(stored, verbatimStateMark); marked {
		return state
	}
	return jsonStringPattern.ReplaceAllStringFunc(stored, func(quoted string) string {
		var text string
		if !placeholderPattern.MatchString(quoted) || json.Unmarshal([]byte(quoted), &text) != nil {
			return quoted
		}
		encoded, _ := json.Marshal(placeholders.Replace(text)) //nolint:errchkjson // a string always encodes
		return string(encoded)
	})
}

// expandPlace returns an item's place as its job reported it.
func expandPlace(item fsm.Item, placeholders *strings.Replacer) string {
	if item.Verbatim || item.Member != "" {
		return item.Place
	}
	return placeholders.Replace(item.Place)
}

// expandRequest expands the placeholders in the attempt's request.
func (a *attempt) expandRequest() {
	a.work.State = rawJSON(expandState(a.job.State, a.placeholders))
	if item, ok := expiredItem(a.job); ok && a.work.Remove.Place != "" {
		a.work.Remove.Place = expandPlace(item, a.placeholders)
	}
}

// markPlaces prepares the items that a command has reported for the cluster. An item that is already listed with
// placeholders keeps that name: a second entry would leave the first to expire, which removes what was just renewed.
func (a *attempt) markPlaces(items []fsm.Item) {
	for i, item := range items {
		if item.Member != "" {
			continue
		}
		listed := slices.IndexFunc(a.job.Items, func(old fsm.Item) bool {
			return old.Member == "" && old.Place != item.Place && expandPlace(old, a.placeholders) == item.Place
		})
		if listed >= 0 {
			items[i].Place = a.job.Items[listed].Place
			continue
		}
		items[i].Verbatim = placeholderPattern.MatchString(item.Place)
	}
}
