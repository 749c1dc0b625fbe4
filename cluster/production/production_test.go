package production

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/chain"
)

const (
	full    = "ssssssssssss"
	empty   = "mmmmmmmmmmmm"
	open    = "............"
	pending = "uuuuuuuuuuuu"

	start chain.Slot = 36_000 // the first slot of a round of one, two or three producers
)

// history returns an account's windows, one for each round of three producers, and a slot just after the last.
func history(account string, first chain.Slot, windows ...string) (marks Marks, now chain.Slot) {
	for i, slots := range windows {
		marks = append(marks, Window{account, first + chain.Slot(i)*36, slots})
	}
	return marks, first + chain.Slot(len(windows))*36
}

func TestTheVerdictOnOneAccount(t *testing.T) {
	const few = "ssssssmmmmmm"
	const out, unknown, producing = wire.VerdictOut, wire.VerdictUnknown, wire.VerdictProducing
	for name, c := range map[string]struct {
		windows []string
		blind   bool
		want    string
		since   chain.Slot // after start
		missed  int
	}{
		"sound":                          {windows: []string{full, full}, want: producing},
		"no window yet":                  {want: unknown},
		"a failover":                     {windows: []string{full, "ssssmmssssss"}, want: producing},
		"eleven in a row":                {windows: []string{full, "smmmmmmmmmmm"}, want: producing},
		"an empty window":                {windows: []string{full, empty}, want: out, since: 36, missed: 12},
		"twelve across two windows":      {windows: []string{few, "mmmmmm......"}, want: out, since: 6, missed: 12},
		"one block ends a short outage":  {windows: []string{empty, "mmmmmmmmmmms"}, want: producing},
		"but not a long one":             {windows: []string{empty, empty, "mmmmmmmmmmms"}, want: out, missed: 35},
		"which seven blocks end":         {windows: []string{empty, empty, "mmmmmsssssss"}, want: producing},
		"24 scattered misses":            {windows: slices.Repeat([]string{few}, 4), want: producing},
		"30 scattered misses":            {windows: slices.Repeat([]string{few}, 5), want: out, since: 6, missed: 30},
		"blocks that may be dropped":     {windows: []string{full, empty, pending}, want: out, since: 36, missed: 12},
		"nobody has built on our blocks": {windows: []string{full, pending}, want: producing},
		"no node":                        {windows: []string{full}, blind: true, want: unknown},
		"no node, and proven misses":     {windows: []string{full, empty}, blind: true, want: out, since: 36, missed: 12},
		"the outage may have ended":      {windows: []string{empty, open}, blind: true, want: unknown},
		"a node that marks nothing":      {windows: []string{full, open, open, open}, want: unknown},
		"old misses do not add up": {
			windows: slices.Concat([]string{empty, empty}, slices.Repeat([]string{full}, 33), []string{few}), want: producing,
		},
	} {
		marks, now := history("alice", start, c.windows...)
		got := Judge(marks, []string{"alice"}, !c.blind, now)
		if got.Verdict != c.want || got.Missed != c.missed || (c.want == out && got.Since != start+c.since) {
			t.Errorf("%s: got %+v, want %s, with %d missed since slot %d", name, got, c.want, c.missed, start+c.since)
		}
	}
}

func TestTheWorstScheduledAccountCounts(t *testing.T) {
	marks, _ := history("alice", start, full, empty)
	bob, now := history("bob", start+12, full, full)
	for _, w := range bob {
		marks.Put(w)
	}
	for scheduled, want := range map[string]string{
		"alice bob": wire.VerdictOut, "bob": wire.VerdictProducing, "bob carol": wire.VerdictUnknown, "": wire.VerdictIdle,
	} {
		got := Judge(marks, strings.Fields(scheduled), true, now)
		if got.Verdict != want || slices.Equal(got.Out, []string{"alice"}) != (want == wire.VerdictOut) {
			t.Errorf("%q: got %+v, want %s", scheduled, got, want)
		}
	}
}

func TestPutOverrulesOnlyWithWhatIsKnown(t *testing.T) {
	var got Marks
	got.Put(Window{"alice", 36, full})
	got.Put(Window{"alice", 0, empty})
	got.Put(Window{"alice", 36, "..mmuu......"})
	got.Put(Window{"alice", 0, full + full})
	if want := (Marks{{"alice", 0, empty}, {"alice", 36, "ssmmuussssss"}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// chainOf returns a chain with one character for each slot from start on: # has a block, and ? is unknown, as are all
// earlier slots.
func chainOf(schedule, slots string) Chain {
	names := strings.Fields(schedule)
	slots += strings.Repeat("-", 36)
	return Chain{
		Schedule: names,
		Ours:     func(account string) bool { return account == "alice" },
		Owner:    func(slot chain.Slot) (string, bool) { return names[slot.Owner(len(names))], slot >= start },
		Blocks: func(first, last chain.Slot) (int, bool) {
			part := slots[first-start : last-start+1]
			return strings.Count(part, "#"), !strings.Contains(part, "?")
		},
	}
}

func TestASlotIsMarkedOnceTheChainHasPassedIt(t *testing.T) {
	const three, blocks, none = "alice bob carol", "############", "------------"
	for name, c := range map[string]struct {
		schedule, slots string
		final           chain.Slot
		want            string
	}{
		"the next producer built on it": {three, "##--########" + "#", 0, "ssmmssssssss"},
		"nobody has yet":                {three, "##--########" + none, 0, "uu..uuuuuuuu"},
		"a later producer did":          {three, blocks + none + "#", 0, full},
		"it is irreversible":            {three, "##--########", start + 5, "ssmmssuuuuuu"},
		"missed":                        {three, none + "#", 0, empty},
		"the node may be cut off":       {three, none + none + none, 0, open},
		"our own fork proves no miss":   {three, none + none + none + "##", 0, open + " uu.........."},
		"the node has just started":     {three, "??????###-##" + "#", 0, "......sssmss"},
		"the only producer":             {"alice", blocks + "#--#--", 0, full + " smms........"},
	} {
		view := chainOf(c.schedule, c.slots)
		view.Final = c.final
		var got []string
		for _, w := range Read(view, start+chain.Slot(len(c.slots))-1) {
			got = append(got, w.Slots)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
