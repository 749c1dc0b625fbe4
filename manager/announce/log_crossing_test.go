package announce

import (
	"testing"
	"time"

	"roundtable/api/wire"
)

func TestARepeatedStartDoesNotCrossWithTheSameEnd(t *testing.T) {
	const key = wire.AlertNoLeader
	start := entry{Alert: &wire.Alert{Code: key}}
	second := func(n int64) time.Time { return time.Unix(1000+n, 0) }
	starter, ender := sentLog{}, sentLog{}
	starter.put(key, start, second(0))
	ender.put(key, entry{}, second(1))
	starter.merge(ender, second(2))
	if !starter[key].Unsure {
		t.Fatal("the start has crossed with the end, but counts as delivered")
	}
	starter.put(key, start, second(2))
	ender.merge(starter, second(3))
	if !ender[key].isOpen() {
		t.Errorf("got %+v, want the repeated start to count as delivered", ender[key])
	}
}
