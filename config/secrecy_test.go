package config

import (
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"roundtable/test/kit"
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
	if want := strings.Fields(kit.ReadFile(t, "testdata/printed-keys.txt")); !slices.Equal(printed, want) {
		t.Errorf("these keys are printed: %v\nwant those of testdata/printed-keys.txt", printed)
	}
}

func TestAProblemNamesASecretKeyButNotItsValue(t *testing.T) {
	file := filepath.Join(t.TempDir(), "config.toml")
	for _, f := range Default().fields() {
		if f.secret == notSecret {
			continue
		}
		_, err := Parse(file, []byte(f.key+` = [["planted"]]`), nil, nil)
		if got := fmt.Sprint(err); !strings.Contains(got, f.key+": must be") {
			t.Errorf("got %q, want %s and the reason", got, f.key)
		}
		for _, wrong := range []string{"https:/host/planted", `["planted"`, "{ A = planted }"} {
			_, syntax := Parse(file, []byte(f.key+" = "+wrong), nil, nil)
			c, err := Parse(file, nil, []string{env(f.key) + "=" + wrong}, nil)
			got := fmt.Sprint(syntax, err, c.Finish(), c.CheckReceivers(), c.Listing())
			if strings.Contains(got, "planted") {
				t.Errorf("with %s = %s: got %s, want no value", f.key, wrong, got)
			}
		}
	}
}

func TestTheListingNamesFilesAndSources(t *testing.T) {
	c := Default()
	c.Manager.Home, c.Upgrade.TokenFile, c.Upgrade.Source = t.TempDir(), "token", "github.com/AntelopeIO/spring"
	c.Bootstrap.Snapshot = "https://user:planted@example.org/latest.bin"
	c.fill()
	kit.WriteFile(t, c.Upgrade.TokenFile, "planted")
	for _, want := range []string{c.Upgrade.TokenFile, c.TLS.Key, c.Upgrade.Source, "https://example.org/latest.bin"} {
		if got := c.Listing(); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s in it", got, want)
		}
	}
}
