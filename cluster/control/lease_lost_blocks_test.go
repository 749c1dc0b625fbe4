package control

import (
	"strings"
	"testing"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// amongThree is a world on a chain of three producers. Our windows begin at multiples of 36.
func amongThree() (*fsm.State, map[string]health.Peer) {
	s, peers := world()
	s.Cluster.Producers, s.Round.Schedule = []string{"us"}, []string{"us", "x", "y"}
	return s, peers
}

func TestPlanGiveWay(t *testing.T) {
	for _, c := range []struct {
		name, holders string // one holder for each window
		lost          []int
		after         chain.Slot // since the start of the last window
		moves         bool
	}{
		{"a whole window", "a", []int{0}, 16, false},
		{"a hiccup", "a", []int{3}, 16, false},
		{"four slots", "a", []int{4}, 16, true},
		{"just before the next window", "a", []int{6}, 33, false},
		{"the predecessor's loss", "ba", []int{6, 0}, 16, false},
		{"one member is untried", "ba", []int{6, 6}, 16, true},
		{"each has had a fault", "cba", []int{12, 4, 4}, 16, true},
		{"the first one fails again", "acba", []int{6, 6, 7, 6}, 16, false},
		{"one did better", "acba", []int{6, 1, 6, 6}, 16, true},
		{"but not the second time", "cbca", []int{1, 6, 6, 6}, 16, false},
		{"a new fault after a whole window", "cbaa", []int{12, 12, 0, 6}, 16, true},
	} {
		s, _ := amongThree()
		first := chain.Slot(0)
		for i, lost := range c.lost {
			first += 36
			s.Lease = fsm.Lease{Epoch: uint64(i + 1), Holder: c.holders[i : i+1], First: first - 10, Last: first + 20}
			s.Past = append(s.Past, s.Lease)
			s.Round.Windows = append(s.Round.Windows, fsm.Window{
				Producer: "us", First: first, Missed: lost, Slots: strings.Repeat("s", 12-lost) + strings.Repeat("m", lost),
			})
		}
		if why := planStepDown(s, []string{"b", "c"}, first+c.after, nil); (why != "") != c.moves {
			t.Errorf("%s: got reason %q, want a reason to move = %v", c.name, why, c.moves)
		}
		s.Lease.First, s.Lease.Last = first+21, first+28
		if c.moves && planStepDown(s, []string{"b", "c"}, first+26, nil) == "" {
			t.Errorf("%s: it stays once it has got the lease back", c.name)
		}
	}
}

func TestAForkWithANeighborIsNotTheHoldersFault(t *testing.T) {
	for _, c := range []struct {
		slots           string
		windows         chain.Slot
		punctual, moves bool
	}{
		{"mmmmmmmsssss", 1, false, false},
		{"ssssssmmmmmm", 1, true, false},
		{"sssssssssssm", 9, true, false},
		{"sssssssssssm", 4, false, true},
		{"sssmmmmsssss", 1, true, true},
		{"mmmmmmmmmmmm", 1, true, true},
	} {
		s, _ := amongThree()
		s.Lease.First, s.Lease.Last = 1, 1000
		var punctual []chain.Slot
		for first := chain.Slot(36); first <= 36*c.windows; first += 36 {
			w := fsm.Window{Producer: "us", First: first, Missed: strings.Count(c.slots, "m"), Slots: c.slots}
			if s.Round.Windows = append(s.Round.Windows, w); c.punctual {
				punctual = append(punctual, first)
			}
		}
		if got := planStepDown(s, []string{"b"}, 36*c.windows+16, punctual); (got != "") != c.moves {
			t.Errorf("got the reason %q, want %+v", got, c)
		}
	}
}

func TestPlanUndelivered(t *testing.T) {
	votedUpTo := func(slot chain.Slot) NodeView { return NodeView{Savanna: true, LIB: blockOf(slot).Num} }
	for _, c := range []struct {
		name  string
		b, c  chain.Slot // where their heads stop
		now   chain.Slot
		node  NodeView
		moves bool
	}{
		{"both lack the window", 107, 107, 110, NodeView{}, true},
		{"it may still arrive", 107, 107, 109, NodeView{}, false},
		{"one has it", 107, 111, 112, NodeView{}, false},
		{"one was behind before", 107, 90, 112, NodeView{}, false},
		{"one, and no votes", 107, 90, 112, votedUpTo(106), true},
		{"the finalizers have it", 107, 107, 112, votedUpTo(110), false},
	} {
		s, peers := amongThree()
		var d delivery
		for now := chain.Slot(104); now <= c.now; now++ {
			for id, head := range map[string]chain.Slot{"b": c.b, "c": c.c} {
				changePeer(peers, id, func(p *health.Peer) {
					p.Seen, p.Report.At, p.Report.Head = timeOf(now), now.UnixMilli(), blockOf(min(head, now))
				})
			}
			c.node.Head = blockOf(now)
			d.observe(s, peers, c.node.Head, timeOf(now))
		}
		if why := d.planUndelivered(s, peers, c.node, []string{"b", "c"}); (why != "") != c.moves {
			t.Errorf("%s: got reason %q, want a reason to move = %v", c.name, why, c.moves)
		}
	}
}

func TestPlanIsolation(t *testing.T) {
	s, _ := amongThree()
	for round, absent := range map[string]int{ // our window, then # for a producer with blocks and . for one without
		"u": 0, "u#": 0, "u.": 1, "u.#": 0, "u..": 2,
		"u#############.......": 0, "u############........": 8, "u.#.#.#.#.#.#.#.#.#.#": 10,
	} {
		length := chain.Slot(len(round)) * chain.WindowSlots
		n := NodeView{Schedule: strings.Split(round, "")}
		n.Schedule[0] = "us"
		n.Head = chain.Block{Num: 9000, Slot: 50*length + chain.Slot(strings.LastIndexAny(round, "u#"))*chain.WindowSlots}
		blocks := func(first, _ chain.Slot) (int, bool) {
			return strings.Count(n.Schedule[first.Owner(len(round))], "#"), true
		}
		owner := func(slot chain.Slot) (string, bool) { return n.Schedule[slot.Owner(len(n.Schedule))], true }
		if got := planIsolation(s, n, owner, blocks, 51*length, health.Isolation{}); got.Absent != absent {
			t.Errorf("%s: %+v, want %d absent", round, got, absent)
		}
	}
}
