package watchdog

import (
	"testing"
	"time"
)

// A node loads 95 GB from a snapshot when its manager starts. After that, nothing grows.
func TestLoadingAStateIsNoTrend(t *testing.T) {
	const state = 95 << 30
	for _, size := range []uint64{129 << 30, 500 << 30, 1000 << 30, 2000 << 30} {
		for _, load := range []uint64{15, 30, 45} {
			var dog spaceWatcher
			alerted, tight := 0, 0
			for minute := range uint64(360) {
				left := size/10*9 - state*min(minute, load)/load
				for _, r := range dog.check(time.Unix(int64(minute)*60, 0), []Space{{"/state", left, size}}) {
					if alerted++; r.Tight {
						tight++
					}
				}
			}
			if alerted > 0 {
				t.Errorf("disk of %d GB, loaded in %d min: an alert for %d min, tight for %d", size>>30, load, alerted, tight)
			}
		}
	}
}
