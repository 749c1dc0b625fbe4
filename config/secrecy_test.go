package config

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"roundtable/test/files"
)

// A new key is printed unless it has the tag "secret". This test makes its author decide.
func TestOnlyReviewedKeysArePrinted(t *testing.T) {
	const secret = "https://user:planted@example.org/?token=planted"
	c := new(Config)
	var repository Repository
	for _, f := range append(c.fields(), fieldsOf(reflect.ValueOf(&repository).Elem(), "")...) {
		switch value := f.value.Addr().Interface().(type) {
		case *string:
			*value = secret
		case *[]string:
			*value = []string{secret}
		case *map[string]string:
			*value = map[string]string{"name": secret}
		}
	}
	c.Backup.Repositories = map[string]Repository{"default": repository}
	var printed []string
	for line := range strings.Lines(c.Listing()) {
		if strings.Contains(line, "planted") {
			printed = append(printed, strings.Fields(line)[0])
		}
	}
	if want := strings.Fields(files.Read(t, "testdata/printed-keys.txt")); !slices.Equal(printed, want) {
		t.Errorf("these keys are printed: %v\nwant those of testdata/printed-keys.txt", printed)
	}
}
