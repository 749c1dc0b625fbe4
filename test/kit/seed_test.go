package kit

import (
	"fmt"
	"strings"
	"testing"

	"roundtable/config"
)

func TestSeed(t *testing.T) {
	for text, want := range map[string]uint64{"": DefaultSeed, "0": 0, "18446744073709551615": 1<<64 - 1} {
		t.Setenv(SeedVariable, text)
		r := &recorder{}
		if got := Seed(r); got != want || r.failed || !strings.HasSuffix(r.log, fmt.Sprintf("%s=%d", SeedVariable, want)) {
			t.Errorf("%q: got %d, want %d: %+v", text, got, want, r)
		}
	}
	for _, text := range []string{"-1", "random"} {
		t.Setenv(SeedVariable, text)
		r := &recorder{}
		if Seed(r); !r.failed {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestAManagerIgnoresTheVariable(t *testing.T) {
	_, without := config.Parse("config.toml", nil, nil, nil)
	_, with := config.Parse("config.toml", nil, []string{SeedVariable + "=7"}, nil)
	if fmt.Sprint(with) != fmt.Sprint(without) {
		t.Errorf("with the variable: %v\nwithout it: %v", with, without)
	}
}
