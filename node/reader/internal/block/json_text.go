package block

import (
	"fmt"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// appendString writes a JSON string. It escapes every character that could control a terminal, and replaces invalid
// UTF-8.
func appendString(dst, s []byte) []byte {
	dst = append(dst, '"')
	for len(s) > 0 {
		plain := 0
		for plain < len(s) && s[plain]-' ' <= '~'-' ' && s[plain] != '"' && s[plain] != '\\' {
			plain++
		}
		dst = append(dst, s[:plain]...)
		s = s[plain:]
		if len(s) == 0 {
			break
		}
		r, size := utf8.DecodeRune(s)
		s = s[size:]
		switch {
		case r == '"' || r == '\\':
			dst = append(dst, '\\', byte(r))
		case r == '\n':
			dst = append(dst, `\n`...)
		case unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp):
			dst = fmt.Appendf(dst, `\u%04x`, r)
		default:
			dst = utf8.AppendRune(dst, r)
		}
	}
	return append(dst, '"')
}

// appendTimestamp writes an encoded google.protobuf.Timestamp, with 0, 3, 6 or 9 decimals.
func appendTimestamp(dst, data []byte) ([]byte, error) {
	var stamp timestamppb.Timestamp
	if err := proto.Unmarshal(data, &stamp); err != nil {
		return dst, err
	}
	layout := `"2006-01-02T15:04:05.000000000Z"`
	switch nanos := stamp.GetNanos(); {
	case nanos == 0:
		layout = `"2006-01-02T15:04:05Z"`
	case nanos%1e6 == 0:
		layout = `"2006-01-02T15:04:05.000Z"`
	case nanos%1e3 == 0:
		layout = `"2006-01-02T15:04:05.000000Z"`
	}
	return stamp.AsTime().AppendFormat(dst, layout), stamp.CheckValid()
}
