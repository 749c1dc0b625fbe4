package health

import (
	"reflect"
	"slices"
	"strings"
	"testing"
)

// A member that finds another type at a key that it knows drops the whole report, and takes its sender for dead.
func TestNoKeyOfTheLastReleaseGetsAnotherMeaning(t *testing.T) {
	retired := []string{"k", "ns"}
	for field := range reflect.TypeFor[Report]().Fields() {
		if key, _, _ := strings.Cut(field.Tag.Get("json"), ","); slices.Contains(retired, key) {
			t.Errorf("%s has the key %q, which members of entry version 12 use for another field", field.Name, key)
		}
	}
}
