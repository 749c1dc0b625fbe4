package textutil

import (
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"unicode/utf8"
)

// JSON that is hashed or compared between versions must keep its bytes. StableJSON differs from encoding/json only for
// a byte that is not UTF-8: that becomes the escape \ufffd, as it did before Go 1.27, not the character itself.

var stableStrings = jsonv2.WithMarshalers(jsonv2.MarshalFunc(func(s string) ([]byte, error) {
	return AppendStableJSONString(nil, []byte(s)), nil
}))

// StableJSON encodes v. The difference applies to values of type string, not to types that are derived from it.
func StableJSON(v any) ([]byte, error) {
	return jsonv2.Marshal(v, json.DefaultOptionsV1(), stableStrings)
}

// AppendStableJSONString appends v as a JSON string.
func AppendStableJSONString(dst, v []byte) []byte {
	dst = append(dst, '"')
	for {
		valid := validUTF8Length(v)
		quoted, _ := json.Marshal(string(v[:valid])) // cannot fail for a string
		dst = append(dst, quoted[1:len(quoted)-1]...)
		if valid == len(v) {
			return append(dst, '"')
		}
		dst = append(dst, `\ufffd`...)
		v = v[valid+1:]
	}
}

// validUTF8Length returns the length of the longest prefix that is valid UTF-8.
func validUTF8Length(text []byte) int {
	length := 0
	for length < len(text) {
		r, size := utf8.DecodeRune(text[length:])
		if r == utf8.RuneError && size == 1 {
			break
		}
		length += size
	}
	return length
}
