package stored

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func checkEqual[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s (-stored +got):\n%s", what, diff)
	}
}

// checkKept fails if got lacks a value of stored, apart from the ignored fields. It may have more fields. The
// comparison is untyped, because today's types would hide a field that they have lost.
func checkKept(t *testing.T, what string, got, stored []byte, ignored ...string) {
	t.Helper()
	var before, now any
	must(t, json.Unmarshal(stored, &before))
	must(t, json.Unmarshal(got, &now))
	for _, loss := range losses(what, now, before, ignored) {
		t.Error(loss)
	}
}

func losses(path string, got, stored any, ignored []string) (list []string) {
	switch stored := stored.(type) {
	case map[string]any:
		fields, _ := got.(map[string]any)
		for name, value := range stored {
			if !slices.Contains(ignored, name) {
				list = append(list, losses(path+"."+name, fields[name], value, ignored)...)
			}
		}
	case []any:
		items, _ := got.([]any)
		if len(items) != len(stored) {
			return []string{fmt.Sprintf("%s: got %v, want %v", path, got, stored)}
		}
		for i := range stored {
			list = append(list, losses(fmt.Sprintf("%s[%d]", path, i), items[i], stored[i], ignored)...)
		}
	default:
		if got != stored {
			return []string{fmt.Sprintf("%s: got %v, want %v", path, got, stored)}
		}
	}
	return list
}
