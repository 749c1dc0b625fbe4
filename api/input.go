package api

import (
	"bytes"
	"encoding/json"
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
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	err = d.Decode(v)
	var kind *json.UnmarshalTypeError
	switch {
	case errors.As(err, &kind) && kind.Field != "":
		return badInput(fieldsHint(v), "field %q must be %s, not %s",
			kind.Field, jsonKind(kind.Type), withArticle(kind.Value))
	case err != nil && strings.HasPrefix(err.Error(), "json: unknown field "):
		return badInput(fieldsHint(v), "unknown field %.64s", strings.TrimPrefix(err.Error(), "json: unknown field "))
	case err != nil:
		return badInput(fieldsHint(v), "the body is not a valid JSON object: %v", err)
	case len(bytes.TrimSpace(body[d.InputOffset():])) > 0:
		return badInput("send one JSON object", "the body has extra data after the JSON object")
	}
	return checkFieldNames(body, v)
}

// fromBrowser reports whether a request has a header that browsers add. Decode must accept an empty form from curl and
// wget, which label even an empty body as a form, but not from a browser, where it may be a cross-site request.
func fromBrowser(r *http.Request) bool {
	return slices.ContainsFunc([]string{"Origin", "Sec-Fetch-Site", "Referer", "Cookie"}, func(name string) bool {
		return r.Header.Get(name) != ""
	})
}

// checkFieldNames refuses two mistakes that encoding/json accepts: a repeated field, and a name in the wrong case.
func checkFieldNames(body []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(body))
	_, _ = d.Token() // the opening brace; the body is known to be valid
	given := map[string]bool{}
	for d.More() {
		token, err := d.Token()
		if err != nil {
			return badInput(fieldsHint(v), "the body is not a valid JSON object: %v", err)
		}
		name, _ := token.(string)
		if given[name] {
			return badInput("give each field once", "the field %.64q is given twice", name)
		}
		given[name] = true
		if !slices.Contains(jsonFieldNames(v), name) {
			return badInput(fieldsHint(v), "unknown field %.64q", name)
		}
		var skipped json.RawMessage
		if err := d.Decode(&skipped); err != nil {
			return badInput(fieldsHint(v), "the body is not a valid JSON object: %v", err)
		}
		if inner := newNested(v, name); inner != nil && skipped[0] == '{' {
			if err := checkFieldNames(skipped, inner); err != nil {
				return err
			}
		}
	}
	return nil
}

// newNested returns a pointer to a zero value of the named field's struct type, or nil if the field is not a JSON
// object.
func newNested(v any, name string) any {
	t := reflect.TypeOf(v).Elem().Field(slices.Index(jsonFieldNames(v), name)).Type
	if t.Kind() != reflect.Pointer || t.Elem().Kind() != reflect.Struct {
		return nil
	}
	return reflect.New(t.Elem()).Interface()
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

func withArticle(found string) string {
	switch kind, value, number := strings.Cut(found, " "); {
	case number && kind == "number": // a number out of range
		return fmt.Sprintf("%.32s", value)
	case found == "array" || found == "object":
		return "an " + found
	}
	return "a " + found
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
