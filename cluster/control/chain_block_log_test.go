package control

import (
	"context"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"roundtable/chain"
	"roundtable/fsm"
)

// loggedNode has a block log, from the block earliest on, but no cache.
type loggedNode struct {
	Node
	slots    []chain.Slot // of the blocks from number 1 on
	earliest uint32
	err      error
	requests int
}

func (*loggedNode) Signed(_, _ chain.Slot) (int, bool) { return 0, false }

func (n *loggedNode) Block(_ context.Context, num uint32) (chain.Block, bool, error) {
	n.requests++
	if num < n.earliest || int(num) > len(n.slots) {
		return chain.Block{}, false, n.err
	}
	return chain.Block{Num: num, Slot: n.slots[num-1]}, true, n.err
}

func (n *loggedNode) last() chain.Block {
	return chain.Block{Num: uint32(len(n.slots)), Slot: n.slots[len(n.slots)-1]}
}

func TestTheBlockLogCountsExactlyOrNotAtAll(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		node := &loggedNode{slots: []chain.Slot{100}}
		for _, step := range rapid.SliceOfN(rapid.SampledFrom([]chain.Slot{1, 1, 1, 2, 13, 500}), 1, 200).Draw(t, "steps") {
			node.slots = append(node.slots, node.last().Slot+step)
		}
		node.earliest = rapid.Uint32Range(1, node.last().Num).Draw(t, "earliest")
		count := new(blockLog).counter(t.Context(), node, node.last())
		for range 20 {
			first := chain.Slot(rapid.IntRange(90, int(node.last().Slot)).Draw(t, "first"))
			last := first + chain.Slot(rapid.IntRange(0, 11).Draw(t, "length"))
			want := len(slices.DeleteFunc(slices.Clone(node.slots), func(s chain.Slot) bool { return s < first || s > last }))
			wantKnown := node.slots[node.earliest-1] < first && last <= node.last().Slot
			if got, known := count(first, last); known != wantKnown || (known && got != want) {
				t.Fatalf("slots %d to %d: got %d, %v, want %d, %v", first, last, got, known, want, wantKnown)
			}
		}
	})
}

func TestAGapIsFilledAsFarAsTheBlockLogReaches(t *testing.T) {
	node := &loggedNode{earliest: 25}
	for slot := chain.Slot(3600); slot < 3960; slot++ { // our windows are empty from the fourth round on
		if slot < 3708 || slot.Owner(3) != 0 {
			node.slots = append(node.slots, slot)
		}
	}
	s := fsm.New()
	s.Cluster.Producers = []string{"bp"}
	s.Round.Schedule = []string{"bp", "x", "y"}
	s.Round.Gaps = []fsm.UncountedSlots{{First: 3600, Last: 3923}}
	var log blockLog
	fill := func() fsm.Command {
		gap, ok := fillableGap(s, log.pruned+1, node.last().Slot)
		if !ok {
			return nil
		}
		return planFill(s, gap, log.counter(t.Context(), node, node.last()))
	}

	node.err = errors.New("no answer")
	if got := fill(); got != nil {
		t.Fatalf("got %+v from a node that does not answer", got)
	}
	node.err = nil
	s, result := s.Apply(fsm.Entry{Index: 1, Command: fill()})
	day := s.Round.Totals()[0]
	if o := s.Round.Outages; result.Err != nil || day.Signed != 24 || day.Missed != 72 || len(o) != 1 || o[0].First != 3708 {
		t.Errorf("got %v, %+v and %+v, want 24 signed slots and one record of 72", result.Err, day, o)
	}
	node.requests = 0
	if got := fill(); got != nil || node.requests > 0 || len(s.Round.Gaps) != 1 {
		t.Errorf("got %+v after %d requests, want the pruned part %v left alone", got, node.requests, s.Round.Gaps)
	}
}

func TestAGapBeforeANewScheduleIsNotFilled(t *testing.T) {
	s := fsm.New()
	s.Round.Schedule = []string{"bp"}
	s.Round.Gaps = []fsm.UncountedSlots{{First: 3600, Last: 3923}}
	s.History = []fsm.Event{{Kind: "round.schedule", At: chain.Slot(3900).UnixMilli()}}
	if got, ok := fillableGap(s, 1, 4000); !ok || got != (fsm.UncountedSlots{First: 3900, Last: 3923}) {
		t.Errorf("got %v, %v, want only the part after the change", got, ok)
	}
}
