package local

import "testing"

func TestARestartedNodeDoesNotReportItsFormerRules(t *testing.T) {
	reading := admissionReading{digest: []byte("rules"), start: 1}
	for name, c := range map[string]struct {
		healthy bool
		start   int
		want    string
	}{
		"the same process": {true, 1, "rules"},
		"a starting node":  {false, 2, "rules"},
		"a restarted node": {true, 2, ""},
	} {
		if got := reading.current(c.healthy, c.start); string(got) != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
