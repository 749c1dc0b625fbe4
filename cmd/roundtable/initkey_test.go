package main

import (
	"strings"
	"testing"

	"roundtable/cmd/roundtable/internal/term"
)

func TestInitComparesTheKeyFileWithTheChain(t *testing.T) {
	p := newPatient(t)
	p.edit(p.http, strings.TrimPrefix(p.chain.URL, "http://"))
	right, wrong := p.key.Export()+"\n", newKey(t).Export()+"\n"
	for name, keys := range map[string]string{"right": right, "both": wrong + right, "wrong": wrong} {
		p.write("keys", keys)
		_, err := loadConfig(p.home) // checkInstalledKey passes over an invalid file
		must(t, err)
		var warnings strings.Builder
		err = checkInstalledKey(t.Context(), &console{err: &term.Printer{Writer: &warnings}}, p.home)
		if want := name == "wrong"; (err != nil) != want || warnings.Len() > 0 {
			t.Errorf("%s: got %v and %q, want no warning, and an error: %t", name, err, &warnings, want)
		}
	}
}
