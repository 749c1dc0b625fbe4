package pulse

import (
	"testing"
	"time"
)

func TestForwarders(t *testing.T) {
	if got := Until(time.UnixMilli(1200), time.Second); got != 800*time.Millisecond {
		t.Errorf("Until: %s", got)
	}
	if got := Next(time.Second); got <= 0 || got > time.Second+time.Millisecond {
		t.Errorf("Next: %s", got)
	}
	if got := Fit(time.Second, 300*time.Millisecond); got != 250*time.Millisecond {
		t.Errorf("Fit: %s", got)
	}
}
