package api

import (
	"bytes"
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"os"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"

	"roundtable/api/wire"
)

// Decode reads the JSON object in the body into v, which must point to a struct whose fields all have json tags. It
// refuses unknown and repeated fields. An empty body counts as {}; the handler checks for required fields.
func (r *Request) Decode(v any) error {
	if kind := r.Header.Get("Content-Type"); kind != "" && (r.ContentLength != 0 || fromBrowser(r.Request)) {
		if media, _, err := mime.ParseMediaType(kind); err != nil || media != jsonType {
			return newError(http.StatusUnsupportedMediaType, wire.CodeWrongType,
				fmt.Sprintf("the body's Content-Type is %.64q", kind), "send JSON, with Content-Type: application/json")
		}
	}
	body, err := io.ReadAll(r.Body)
	var tooLarge *http.MaxBytesError
	switch {
	case errors.As(err, &tooLarge):
		return reject(reasonTooLarge, newError(http.StatusRequestEntityTooLarge, wire.CodeTooLarge,
			fmt.Sprintf("the body exceeds %d bytes", tooLarge.Limit), "requests to this API are small: "+fieldsHint(v)))
	case errors.Is(err, os.ErrDeadlineExceeded):
		return newError(http.StatusRequestTimeout, wire.CodeTooSlow,
			fmt.Sprintf("the request did not arrive within %s", readTimeout), "send it again without pauses")
	case err != nil:
		return badInput("send the request again", "the body could not be read: %v", err)
	case !utf8.Valid(body):
		return badInput("send JSON in UTF-8", "the body is not UTF-8")
	case len(bytes.TrimSpace(body)) == 0:
		return nil
	case bytes.Equal(bytes.TrimSpace(body), []byte("null")):
		return badInput("send a JSON object, even if it is only {}; "+fieldsHint(v), "the body is null")
	}
	// With the second option, a null counts as left out, and keeps a default that the handler has put into v.
	if err := json.Unmarshal(body, v, json.RejectUnknownMembers(true), jsonv1.MergeWithLegacySemantics(true)); err != nil {
		return decodeError(err, v)
	}
	return nil
}

// decodeError explains why a body does not fit v.
func decodeError(err error, v any) error {
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		switch field := fieldPath(syntax.JSONPointer); {
		case errors.Is(err, jsontext.ErrDuplicateName):
			return badInput("give each field once", "the field %.64q is given twice", syntax.JSONPointer.LastToken())
		case field != "":
			return badInput(fieldsHint(v), "the body is not a valid JSON object: %v, in field %.64q", syntax.Err, field)
		}
		return badInput("send one JSON object; "+fieldsHint(v), "the body is not a valid JSON object: %v", syntax.Err)
	}
	wrong, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return err
	case errors.Is(err, json.ErrUnknownName):
		object := reflect.New(wrong.GoType).Interface() // it may be nested in v
		return badInput(fieldsHint(object), "unknown field %.64q", wrong.JSONPointer.LastToken())
	case wrong.JSONPointer == "":
		return badInput(fieldsHint(v), "the body is not a valid JSON object, but %s", foundValue(wrong))
	}
	return badInput(fieldsHint(v), "field %.64q must be %s, not %s",
		fieldPath(wrong.JSONPointer), jsonKind(wrong.GoType), foundValue(wrong))
}

// fieldPath names a field within the body, such as row.code.
func fieldPath(p jsontext.Pointer) string { return strings.Join(slices.Collect(p.Tokens()), ".") }

// fromBrowser reports whether a request has a header that browsers add. Decode must accept an empty form from curl and
// wget, which label even an empty body as a form, but not from a browser, where it may be a cross-site request.
func fromBrowser(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Origin", "Sec-Fetch-Site", "Referer", "Cookie"}, func(name string) bool {
		return r.Header.Get(name) != ""
	})
}

// jsonKind describes the JSON values that a Go type accepts.
func jsonKind(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Pointer:
		return jsonKind(t.Elem())
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int64:
		return "a whole number"
	case reflect.Uint64, reflect.Uint32:
		return "a non-negative whole number"
	case reflect.Struct:
		return "an object"
	case reflect.Slice:
		return "a list"
	}
	return "a " + t.String()
}

// foundValue describes a value of the wrong kind. It shows only a number that is out of range: a string may be secret.
func foundValue(wrong *json.SemanticError) string {
	switch wrong.JSONKind {
	case '{':
		return "an object"
	case '[':
		return "an array"
	case '"':
		return "a string"
	case '0':
		return cmp.Or(fmt.Sprintf("%.32s", string(wrong.JSONValue)), "a number")
	}
	return "a bool"
}

func jsonFieldNames(v any) (names []string) {
	t := reflect.TypeOf(v).Elem()
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("json"), ",")
		names = append(names, name)
	}
	return names
}

func fieldsHint(v any) string { return "the fields are: " + strings.Join(jsonFieldNames(v), ", ") }

func emptyPatch(v any) error { return badInput(fieldsHint(v), "the request names nothing to change") }
