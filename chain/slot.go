// Package chain implements the arithmetic of Antelope chain time: slots, windows and rounds (slot.go). It also encodes
// the chain's names (name.go).
//
// It is a leaf package: it imports only the standard library, reads no clock and does no I/O, so that the pure state
// machine (package fsm), the node, the controllers and the stand-in nodeos share the same code. The drill checker has
// its own independent implementation.
package chain

import (
	"fmt"
)

const (
	// SlotMillis is the length of a slot in milliseconds of chain time (config::block_interval_ms).
	SlotMillis = 500
	// EpochMillis is slot 0 in Unix milliseconds: 2000-01-01T00:00:00Z (block_timestamp.hpp).
	EpochMillis = 946684800000
	// WindowSlots is the number of consecutive slots of a producer (config::producer_repetitions).
	WindowSlots = 12
)

// Slot counts half-seconds of chain time since 2000-01-01T00:00:00Z. It is part of every block header and thus
// independent of any clock. The zero Slot means "none".
type Slot uint64

// SlotAt returns the last slot whose timestamp is at or before the given Unix time in milliseconds. Times before slot 0
// give 0.
func SlotAt(unixMilli int64) Slot {
	if unixMilli < EpochMillis {
		return 0
	}
	return Slot((unixMilli - EpochMillis) / SlotMillis)
}

// UnixMilli is the timestamp of a block in this slot, in Unix milliseconds.
func (s Slot) UnixMilli() int64 { return int64(s)*SlotMillis + EpochMillis }

// Window is the number of the slot's window: 12 consecutive slots that belong to one producer.
func (s Slot) Window() uint64 { return uint64(s) / WindowSlots }

// WindowFirst is the first slot of the slot's window.
func (s Slot) WindowFirst() Slot { return s - s%WindowSlots }

// WindowLast is the last slot of the slot's window.
func (s Slot) WindowLast() Slot { return s.WindowFirst() + WindowSlots - 1 }

// Owner is the index of slot s's owner in a schedule of n producers; n must be positive.
func (s Slot) Owner(n int) int { return int(uint64(s) % (WindowSlots * uint64(n)) / WindowSlots) }

// String returns the decimal number.
func (s Slot) String() string { return fmt.Sprintf("%d", uint64(s)) }

// Next returns the first slot at or after s that belongs to one of our producers, and false if none of them is in the
// schedule.
func (s Slot) Next(schedule []string, ours func(string) bool) (Slot, bool) {
	n := len(schedule)
	if n == 0 {
		return 0, false
	}
	if ours(schedule[s.Owner(n)]) {
		return s, true
	}
	for w, i := s.WindowLast()+1, 0; i < n; w, i = w+WindowSlots, i+1 {
		if ours(schedule[w.Owner(n)]) {
			return w, true
		}
	}
	return 0, false
}

// Gapless reports whether every slot of the schedule belongs to one of our producers, so that there is no gap between
// our windows.
func Gapless(schedule []string, ours func(string) bool) bool {
	for _, p := range schedule {
		if !ours(p) {
			return false
		}
	}
	return len(schedule) > 0
}

// Block identifies a block of the chain.
type Block struct {
	Slot Slot   `json:"slot"`         // its timestamp as a slot
	Num  uint32 `json:"num"`          // its height
	ID   string `json:"id,omitempty"` // 64 hex digits, or digits 8..23 as logged by nodeos; "" when unknown
}

// SameID reports whether two block ids match, where either may be the full 64 digits or the 16 that nodeos logs (digits
// 8 to 23: `Produced block b014fdb5e1af4e9b... #2`). An unknown id matches nothing.
func SameID(a, b string) bool {
	short := func(id string) string {
		if len(id) == 64 {
			return id[8:24]
		}
		return id
	}
	if len(a) == len(b) {
		return a == b && a != ""
	}
	return a != "" && short(a) == short(b)
}
