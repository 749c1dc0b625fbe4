package seed

import (
	"fmt"
	"strings"
	"testing"

	"roundtable/config"
)

type recorder struct {
	log    string
	failed bool
}

func (*recorder) Helper()                           {}
func (r *recorder) Logf(format string, args ...any) { r.log = fmt.Sprintf(format, args...) }
func (r *recorder) Fatalf(string, ...any)           { r.failed = true }

func TestGet(t *testing.T) {
	for text, want := range map[string]uint64{"": Default, "0": 0, "18446744073709551615": 1<<64 - 1} {
		t.Setenv(Variable, text)
		r := &recorder{}
		if got := Get(r); got != want || r.failed || !strings.HasSuffix(r.log, fmt.Sprintf("%s=%d", Variable, want)) {
			t.Errorf("%q: got %d, want %d: %+v", text, got, want, r)
		}
	}
	for _, text := range []string{"-1", "random"} {
		t.Setenv(Variable, text)
		r := &recorder{}
		if Get(r); !r.failed {
			t.Errorf("%q was accepted", text)
		}
	}
}

func TestAManagerIgnoresTheVariable(t *testing.T) {
	_, without := config.Parse("config.toml", nil, nil, nil)
	_, with := config.Parse("config.toml", nil, []string{Variable + "=7"}, nil)
	if fmt.Sprint(with) != fmt.Sprint(without) {
		t.Errorf("with the variable: %v\nwithout it: %v", with, without)
	}
}
