package health

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf8"
)

func TestShortened(t *testing.T) {
	long := strings.Repeat("é", 300)
	r := Report{Member: "m1", Fit: true, Reason: long}
	if got := r.Shortened(); got.Reason != long {
		t.Errorf("a report that fits was cut to %q", got.Reason)
	}
	r.Sealed, r.Finality.Problem, r.Signing.Refusal.Detail, r.Unsure = long, long, long, "short"
	got := r.Shortened()
	encoded, err := json.Marshal(got)
	if err != nil || len(encoded) > maxEncoded {
		t.Errorf("%d bytes, %v", len(encoded), err)
	}
	if len(got.Sealed) < 100 || !utf8.ValidString(got.Sealed) || got.Unsure != "short" || !got.Fit {
		t.Errorf("more was lost than needed: %+v", got)
	}
}
