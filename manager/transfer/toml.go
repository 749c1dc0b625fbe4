package transfer

import (
	"bytes"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2/unstable"

	"roundtable/internal/textfile"
	"roundtable/internal/tomlfile"
)

// statement is a table's header or an assignment, with its position in the text.
type statement struct {
	table, key string // dotted, from the root; key is "" for a header
	start, end int
	value      int // where the value starts
}

// statements parses TOML up to the first syntax error.
func statements(text []byte) (list []statement) {
	var parser unstable.Parser
	parser.Reset(tomlfile.Parsable(text))
	table := ""
	for parser.NextExpression() {
		node := parser.Expression()
		var parts []string
		var keyEnd int
		for keys := node.Key(); keys.Next(); {
			parts, keyEnd = append(parts, string(keys.Node().Data)), int(keys.Node().Raw.Offset+keys.Node().Raw.Length)
		}
		name := strings.Join(parts, ".")
		if node.Kind != unstable.KeyValue {
			table = name
			list = append(list, statement{table: table, end: keyEnd})
			continue
		}
		list = append(list, statement{
			table: table, key: strings.TrimPrefix(table+"."+name, "."),
			start: int(node.Raw.Offset), end: int(node.Raw.Offset + node.Raw.Length),
			value: len(text) - len(bytes.TrimLeft(text[keyEnd:], " \t=")),
		})
	}
	return list
}

// setKey assigns a dotted key, or removes it if value is nil, and leaves the rest of the text as it is. It cannot edit
// an inline table, so the caller must check the result.
func setKey(text []byte, key string, value []byte) []byte {
	section, ownName, _ := strings.CutLast(key, ".")
	var last *statement // the last statement in the key's section
	for _, s := range statements(text) {
		switch {
		case s.key == key && value == nil:
			return removeStatement(text, s)
		case s.key == key:
			return slices.Concat(text[:s.value], value, text[s.end:])
		case s.table == section, len(s.table) < len(section) && strings.HasPrefix(s.key, section+"."):
			last = &s
		}
	}
	if value == nil {
		return text
	}
	newline := textfile.Newline(text)
	text = textfile.Append(text, nil) // end the last line
	at := len(text)
	name := newline + "[" + section + "]" + newline + ownName
	if last != nil {
		at = last.end + bytes.IndexByte(tomlfile.Parsable(text)[last.end:], '\n') + 1
		name = strings.TrimPrefix(key, last.table+".")
	}
	return slices.Concat(text[:at], []byte(name+" = "), value, []byte(newline), text[at:])
}

// removeStatement removes an assignment's lines, except for a comment at their end.
func removeStatement(text []byte, s statement) []byte {
	rest := bytes.TrimLeft(text[s.end:], " \t\r")
	if bytes.HasPrefix(rest, []byte("#")) {
		return slices.Concat(text[:s.start], rest)
	}
	return slices.Concat(bytes.TrimRight(text[:s.start], " \t"), bytes.TrimPrefix(rest, []byte("\n")))
}
