package finalizer

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"roundtable/chain"
)

const (
	ours, theirs = "PUB_BLS_ours", "PUB_BLS_theirs"
	start        = chain.Slot(1700000000)
	round        = 21 * chain.WindowSlots
)

// sample is that of a node in sync on a chain with two finalizers, which last voted in the given slots.
func sample(t *testing.T, now, ourVote, theirVote chain.Slot) Sample {
	t.Helper()
	at := func(s chain.Slot) string {
		return time.UnixMilli(s.UnixMilli()).UTC().Format("2006-01-02T15:04:05.000")
	}
	s := Sample{Now: now, Head: now, Producers: 21}
	text := fmt.Sprintf(`{"active_finalizer_policy": {"threshold": 2, "finalizers": [
		{"public_key": %[1]q, "weight": 1}, {"public_key": %[2]q, "weight": 2}]}, "last_tracked_votes": [
		{"public_key": %[1]q, "voted_for_block_timestamp": %[3]q}, {"public_key": %[2]q, "voted_for_block_timestamp": %[4]q}
	]}`, ours, theirs, at(ourVote), at(theirVote))
	if err := json.Unmarshal([]byte(text), &s.Finalizers); err != nil {
		t.Fatal(err)
	}
	return s
}

func TestWatch(t *testing.T) {
	haltsAfter := func(slots chain.Slot) func(chain.Slot) Sample {
		return func(now chain.Slot) Sample {
			s := sample(t, now, 0, 0)
			s.Head = min(now, start+slots)
			return s
		}
	}
	for name, tc := range map[string]struct {
		key  string
		at   func(now chain.Slot) Sample
		want KeyStatus
	}{
		"another node votes": {ours, func(now chain.Slot) Sample { return sample(t, now, now, now) }, InUse},
		"its votes reach one producer only": {ours, func(now chain.Slot) Sample {
			return sample(t, now, now-(now-start)%round, now)
		}, InUse},
		"the other node has just been stopped": {ours, func(now chain.Slot) Sample {
			return sample(t, now, start-1, now)
		}, Free},
		"three producers in a row are down": {ours, func(now chain.Slot) Sample {
			head := now
			if gap := (now - start) % round; gap < 3*chain.WindowSlots {
				head -= gap
			}
			s := sample(t, head, 0, head)
			s.Now = now
			return s
		}, Free},
		"the key is not active": {"PUB_BLS_spare", func(now chain.Slot) Sample {
			return sample(t, now, now, now)
		}, Free},
		"no instant finality": {ours, func(now chain.Slot) Sample { return Sample{Now: now, Head: now} }, Free},
		"the node is behind": {ours, func(now chain.Slot) Sample {
			return Sample{Now: now, Head: now - 100}
		}, Unknown},
		"there is no answer": {ours, func(chain.Slot) Sample { return Sample{} }, Unknown},
		"there is no quorum": {ours, func(now chain.Slot) Sample {
			return sample(t, now, 0, start)
		}, Unknown},
		"the key alone would be a quorum": {theirs, func(now chain.Slot) Sample {
			return sample(t, now, 0, 0)
		}, Free},
		"producers pause without the deciding key": {theirs, haltsAfter(10), Free},
		"producers pause, perhaps for another key": {ours, haltsAfter(10), Unknown},
		"the node loses its peers at once":         {theirs, haltsAfter(2), Unknown},
		"blocks become final by votes that the node does not track": {theirs, func(now chain.Slot) Sample {
			s := sample(t, now, 0, 0)
			s.LIB = uint32(now - start)
			return s
		}, Unknown},
	} {
		var w Watch
		got := Unknown
		for now := start; now < start+3*round && got == Unknown; now += 2 {
			got = w.Observe(tc.key, tc.at(now))
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestCanConfirm(t *testing.T) {
	current := sample(t, start, start, start)
	halted := current
	halted.Now += round
	syncing := halted
	syncing.Syncing = true
	for name, tc := range map[string]struct {
		sample   Sample
		key      string
		standing KeyStatus
		want     bool
	}{
		"in sync":                           {current, ours, InUse, true},
		"no answer":                         {Sample{}, ours, Unknown, false},
		"catching up":                       {syncing, theirs, InUse, false},
		"cut off from a chain that goes on": {halted, ours, InUse, false},
		"the chain needs the key":           {halted, theirs, InUse, true},
		"halted, and never seen voting":     {halted, ours, Unknown, true},
	} {
		if got := tc.sample.CanConfirm(tc.key, tc.standing); got != tc.want {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}
