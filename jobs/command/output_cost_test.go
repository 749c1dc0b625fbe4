package command

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/internal/private"
)

func TestShortLinesCostFewWritesAndAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writes, logged := 0, 0
		o := newOutput(func(text private.Output) {
			writes++
			logged += len(text.Reveal())
		}, 0, ignoreLine)
		const lines = 2 * floodSize / (lineCost + 2)
		read := bytes.Repeat([]byte("x\n"), 16<<10)
		began, printed := time.Now(), 0
		for ; printed < 2*lines; printed += len(read) {
			_, _ = o.stdout.Write(read)
		}
		if logged != printed || writes > printed/stepSize {
			t.Errorf("got %d bytes in %d writes, want %d in at most %d", logged, writes, printed, printed/stepSize)
		}
		if took, want := time.Since(began), floodSize/floodRate*time.Second; took < want {
			t.Errorf("%d lines took %v, want at least %v", lines, took, want)
		}
	})
}
