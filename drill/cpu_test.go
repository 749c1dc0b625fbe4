package drill

import (
	"strings"
	"testing"
)

func TestWaitingForTheDiskIsNoUseOfTheCPU(t *testing.T) {
	got, err := parseCPU(strings.NewReader("cpu  1 2 4 800 100 8 16 32 0 0\ncpu0 1 2 4 800 100 8 16 32 0 0\n"))
	if want := (cpuTimes{busy: 63, all: 963}); err != nil || got != want {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
	if _, err := parseCPU(strings.NewReader("cpu  1 2\n")); err == nil {
		t.Error("half a line was accepted")
	}
}
