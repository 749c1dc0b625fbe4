package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/noderig"
)

// TestInitRefusesANodeosWithoutSlots in each of its forms, before it writes a file or uses an invitation.
func TestInitRefusesANodeosWithoutSlots(t *testing.T) {
	r := noderig.New(t)
	leap := r.File("leap", "#!/bin/sh\nexec '"+r.Bin+"' --sim-start-line leap5 \"$@\"\n")
	home := filepath.Join(t.TempDir(), "home")
	for _, form := range [][]string{
		{"--home", home, "--id", "m1", "--cluster", "c", "--producers", "bp", "--advertise", "h"},
		{"--home", home, "--join", "unused", "--advertise", "h"},
		{"--dir", home, "--members", "m1,m2", "--cluster", "c", "--producers", "bp"},
	} {
		code, _, errs := command(append([]string{"init", "--nodeos", leap}, form...)...)
		if _, err := os.Stat(home); code != exitFailed || !strings.Contains(errs, "signing gate") || err == nil {
			t.Errorf("%q: exit %d: %s", form, code, errs)
		}
	}
}
