package notify

import (
	"sync"
	"testing"
)

func TestWatch(t *testing.T) {
	var v Value[int]
	first, changed := v.Watch()
	select {
	case <-changed:
		t.Fatal("closed without a change")
	default:
	}
	v.Store(7)
	<-changed
	second, changed := v.Watch()
	if first != 0 || second != 7 || v.Load() != 7 {
		t.Errorf("%d, then %d, then %d", first, second, v.Load())
	}
	v.Store(7)
	<-changed // even if the value is the same
}

// TestNoChangeIsMissed: a goroutine that watches for the last value always receives it.
func TestNoChangeIsMissed(t *testing.T) {
	const last = 1000
	var v Value[int]
	var readers sync.WaitGroup
	for range 4 {
		readers.Go(func() {
			for {
				now, changed := v.Watch()
				if now == last {
					return
				}
				<-changed
			}
		})
	}
	for i := range last {
		v.Store(i + 1)
	}
	readers.Wait()
}
