package abi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"
)

// value is a JSON value. Unlike the result of json.Unmarshal, it keeps every digit and detects duplicate keys.
type value struct {
	form     form
	text     string // for a string, number or boolean
	elements []*value
	keys     []string // an object's keys, in source order
	members  map[string]*value
}

// form is a JSON type, as named in errors.
type form string

const (
	formNull    form = "null"
	formBoolean form = "a boolean"
	formNumber  form = "a number"
	formString  form = "a string"
	formArray   form = "an array"
	formObject  form = "an object"
)

func (v *value) expect(f form) error {
	if v.form != f {
		return fmt.Errorf("must be %s, not %s", f, v.form)
	}
	return nil
}

// integer returns the digits of a whole number, even if written as 7312.0 or 1e3. cleos reads such a number as a
// float64; if that may lose digits, the text is returned unchanged.
func (v *value) integer() string {
	const maxExact = 1 << 53
	if v.form == formNumber && strings.ContainsAny(v.text, ".eE") {
		if f, err := strconv.ParseFloat(v.text, 64); err == nil && f == math.Trunc(f) && math.Abs(f) < maxExact {
			return strconv.FormatInt(int64(f), 10)
		}
	}
	return v.text
}

func parseValue(text []byte) (*value, error) {
	if !utf8.Valid(text) {
		return nil, errors.New("not JSON: invalid UTF-8")
	}
	dec := json.NewDecoder(bytes.NewReader(text))
	dec.UseNumber()
	v, err := readValue(dec, 0)
	if err != nil {
		return nil, err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return nil, errors.New("not JSON: more text follows the first value")
	}
	return v, nil
}

func nextToken(dec *json.Decoder) (json.Token, error) {
	token, err := dec.Token()
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, fmt.Errorf("not JSON: %w", err)
	}
	return token, nil
}

func readValue(dec *json.Decoder, depth int) (*value, error) {
	if depth > maxDepth {
		return nil, errDepth
	}
	token, err := nextToken(dec)
	if err != nil {
		return nil, err
	}
	switch token := token.(type) {
	case string:
		return &value{form: formString, text: token}, nil
	case json.Number:
		return &value{form: formNumber, text: token.String()}, nil
	case bool:
		return &value{form: formBoolean, text: fmt.Sprint(token)}, nil
	case json.Delim:
		if token == '[' {
			return readArray(dec, depth)
		}
		return readObject(dec, depth)
	}
	return &value{form: formNull}, nil
}

func readArray(dec *json.Decoder, depth int) (*value, error) {
	v := &value{form: formArray}
	for dec.More() {
		element, err := readValue(dec, depth+1)
		if err != nil {
			return nil, inElement(len(v.elements), err)
		}
		v.elements = append(v.elements, element)
	}
	_, err := nextToken(dec)
	return v, err
}

func readObject(dec *json.Decoder, depth int) (*value, error) {
	v := &value{form: formObject, members: map[string]*value{}}
	for dec.More() {
		token, err := nextToken(dec)
		if err != nil {
			return nil, err
		}
		key, _ := token.(string) // the decoder allows nothing else here
		if v.members[key] != nil {
			return nil, inField(key, errors.New("is given twice"))
		}
		if v.members[key], err = readValue(dec, depth+1); err != nil {
			return nil, inField(key, err)
		}
		v.keys = append(v.keys, key)
	}
	_, err := nextToken(dec)
	return v, err
}

func appendString(dst, text []byte) []byte {
	return append(appendEscaped(append(dst, '"'), text), '"')
}

// appendEscaped appends the content of a JSON string. Each byte of invalid UTF-8 becomes U+FFFD.
func appendEscaped(dst, text []byte) []byte {
	const digits = "0123456789abcdef"
	for len(text) > 0 {
		size := 1
		switch c := text[0]; {
		case c == '"' || c == '\\':
			dst = append(dst, '\\', c)
		case c == '\n':
			dst = append(dst, '\\', 'n')
		case c < ' ':
			dst = append(dst, '\\', 'u', '0', '0', digits[c>>4], digits[c&15])
		case c < utf8.RuneSelf:
			dst = append(dst, c)
		default:
			var r rune
			r, size = utf8.DecodeRune(text)
			dst = utf8.AppendRune(dst, r)
		}
		text = text[size:]
	}
	return dst
}
