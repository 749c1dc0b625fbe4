package redact

import "testing"

func TestTrace(t *testing.T) {
	for line, want := range map[string]string{
		"+ K=hunter2": "+ K=***", "++ curl -u me:hunter2": "++ curl ***", "+ false": "+ false", "1 + 1 = 2": "1 + 1 = 2",
	} {
		if got := Trace(line); got != want {
			t.Errorf("Trace(%q) = %q, want %q", line, got, want)
		}
	}
}
