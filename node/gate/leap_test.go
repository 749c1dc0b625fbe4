package gate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"roundtable/chain"
)

// Times in these tests are milliseconds after the time of the slot base.

func leapTime(ms int64) string { return time.UnixMilli(base.UnixMilli() + ms).UTC().Format(timeLayout) }

func leapVersionLine(version string) string {
	return logged("info", "nodeos", "main.cpp", 180, "main", "nodeos version "+version+" "+version+"-d133c641")
}

// leapStartLine is an announcement for which nodeos read its clock between from and to.
func leapStartLine(num uint32, from, to int64) string {
	line := logged("debug", "nodeos", "producer_plugin.cpp", 1865, "start_block",
		fmt.Sprintf("Starting block #%d at %s producer eosio", num, leapTime(from)))
	return line[:headTime] + leapTime(to) + line[headThread-1:]
}

func headLine(words, method string, num uint32, slot chain.Slot) string {
	return logged("info", "nodeos", "producer_plugin.cpp", 744, method,
		fmt.Sprintf("%s 31261750f6aeafc1... #%d @ %s signed by eosio [trxs: 0, lib: 25]", words, num, stamp(slot)))
}

func receivedLine(num uint32, slot chain.Slot) string {
	return headLine("Received block", "on_incoming_block", num, slot)
}

func notAppliedLine(num uint32, slot chain.Slot) string {
	return headLine("Block not applied to head", "on_incoming_block", num, slot)
}

func producedLine(num uint32, slot chain.Slot) string {
	return headLine("Produced block", "produce_block", num, slot)
}

func switchLine() string {
	return logged("info", "nodeos", "controller.cpp", 2355, "maybe_switch_forks", "switching forks from a (block number 9) to b (block number 9)")
}

func exceptionLine() string {
	return logged("warn", "nodeos", "producer_plugin.cpp", 2584, "maybe_produce_block", "3030001 unlinkable_block_exception\n    {}\n")
}

// leapNode is a fakeNode whose wall clock can be set.
type leapNode struct {
	*fakeNode
	set bool // protected by the gate's lock
}

func openLeap(t testing.TB, g *Gate) *leapNode {
	n := &leapNode{fakeNode: openNode(t, g)}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.run.leap.clockSet = func() (set bool) {
		set, n.set = n.set, false
		return set
	}
	return n
}

func (n *leapNode) setClock() {
	n.g.mu.Lock()
	defer n.g.mu.Unlock()
	n.set = true
}

// settle makes the gate read all that was written.
func (n *leapNode) settle() {
	n.g.mu.Lock()
	defer n.g.mu.Unlock()
	n.g.drain(n.g.run, maxDrainPackets)
}

func TestLeapSlot(t *testing.T) {
	say := func(lines ...string) func(*leapNode) { return func(n *leapNode) { n.say(lines...) } }
	head, begin := receivedLine(9, base), leapStartLine(10, 100, 101)
	for _, c := range []struct {
		name    string
		run     func(*leapNode) // up to the announcement of block 10
		slot    chain.Slot
		refusal string
	}{
		{name: "the clock is later", run: say(receivedLine(9, base-5), begin), slot: base + 1},
		{name: "a received head is later", run: say(receivedLine(9, base+7), begin), slot: base + 8},
		{name: "a produced head is later", run: say(producedLine(9, base+7), begin), slot: base + 8},
		{name: "a block of another fork", run: say(receivedLine(9, base+7), notAppliedLine(9, base+2), begin), slot: base + 3},
		{name: "a fork switch", run: say(head, switchLine(), receivedLine(9, base+4), begin), slot: base + 5},
		{name: "a slot comes meanwhile", run: say(head, leapStartLine(10, 499, 500)), refusal: ReasonUncertainSlot},
		{name: "a slot comes, and the head has it", run: say(receivedLine(9, base+1), leapStartLine(10, 499, 500)), slot: base + 2},
		{name: "just after a slot came", run: say(head, leapStartLine(10, 500, 999)), slot: base + 2},
		{name: "the clock runs backwards", run: say(head, leapStartLine(10, 501, 499)), refusal: ReasonUncertainSlot},
		{name: "no head", run: say(begin), refusal: ReasonUncertainSlot},
		{name: "the head has another number", run: say(receivedLine(8, base), begin), refusal: ReasonUncertainSlot},
		{name: "a fork switch without its result", run: say(head, switchLine(), begin), refusal: ReasonUncertainSlot},
		{name: "a fork switch after the announcement", run: say(head, begin, switchLine()), refusal: ReasonStaleLine},
		{name: "a correction in an unknown form", refusal: ReasonUncertainSlot,
			run: say(head, strings.Replace(notAppliedLine(9, base+3), " @ ", " at ", 1), begin)},
		{name: "a head from another thread", refusal: ReasonUncertainSlot,
			run: say(strings.Replace(head, "nodeos", "net-0 ", 1), begin)},
		{name: "a head from another function", refusal: ReasonUncertainSlot,
			run: say(headLine("Received block", "operator()", 9, base), begin)},
		{name: "a head forged within an exception", run: say(head, exceptionLine()+receivedLine(9, base+5), begin), slot: base + 1},
		{name: "exceptions void nothing", run: say(head, exceptionLine(), begin, exceptionLine()), slot: base + 1},
		{name: "a garbled line", refusal: ReasonUncertainSlot, run: func(n *leapNode) {
			n.say(head)
			n.raw("x", switchLine(), "\n")
			n.say(begin)
		}},
		{name: "a retry after a refusal", slot: base + 1,
			run: say(head, begin, timerLine(10), exceptionLine(), abortLine(), begin, returnedLine(10))},
		{name: "the head by the API", slot: base + 4, run: func(n *leapNode) {
			n.g.ExpectHead()(chain.Block{Num: 9, Slot: base + 3})
			n.say(begin)
		}},
		{name: "an answer from before a fork switch", refusal: ReasonUncertainSlot, run: func(n *leapNode) {
			answered := n.g.ExpectHead()
			n.say(switchLine())
			n.settle()
			answered(chain.Block{Num: 9, Slot: base + 3})
			n.say(begin)
		}},
		{name: "an answer that the log has overtaken", slot: base + 1, run: func(n *leapNode) {
			answered := n.g.ExpectHead()
			n.say(head)
			n.settle()
			answered(chain.Block{Num: 8, Slot: base - 1})
			n.say(begin)
		}},
		{name: "an answer of the former process", refusal: ReasonUncertainSlot, run: func(n *leapNode) {
			answered := n.g.ExpectHead()
			n.fakeNode = openNode(n.t, n.g)
			answered(chain.Block{Num: 9, Slot: base + 3})
			n.say(leapVersionLine("v5.0.3"), begin)
		}},
		{name: "the clock was set", refusal: ReasonUncertainSlot, run: func(n *leapNode) {
			n.setClock()
			n.say(head, begin)
		}},
		{name: "the clock was set while an earlier line was unread", refusal: ReasonUncertainSlot, run: func(n *leapNode) {
			n.setClock()
			n.say(head, begin)
			n.settle()
			n.say(begin)
		}},
		{name: "the clock was set long ago", slot: base + 1, run: func(n *leapNode) {
			n.setClock()
			n.say(head, begin)
			n.settle()
			n.say(begin, begin)
		}},
		{name: "another version", refusal: ReasonNoLine, run: func(n *leapNode) {
			n.fakeNode = openNode(n.t, n.g)
			n.say(leapVersionLine("v4.0.6"), head, begin)
		}},
		{name: "the default logger writes elsewhere", refusal: ReasonNoLine, run: func(n *leapNode) {
			n.fakeNode = openNode(n.t, n.g)
			n.g.ExpectHead()(chain.Block{Num: 9, Slot: base})
			n.say(begin)
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			g := newGate(t, nil)
			g.Permit(Permit{Epoch: 1, First: base - 20, Last: base + 20})
			n := openLeap(t, g)
			n.say(leapVersionLine("v5.0.3"))
			c.run(n)
			n.say(timerLine(10))
			if refusal, slot := n.ask("a"), g.Status().Highest; refusal != c.refusal || slot != c.slot {
				t.Errorf("refused %q and recorded slot %d, want %q and %d", refusal, slot, c.refusal, c.slot)
			}
		})
	}
}

// TestLeapSlotAgainstModel moves the head of a modelled Leap in every way, logged or not. The gate must record the slot that
// the model chose, or refuse; and it must not refuse where the log leaves no doubt.
func TestLeapSlotAgainstModel(t *testing.T) {
	signer := newKeys(t, devPrivate)
	rapid.Check(t, func(rt *rapid.T) {
		g := newGate(t, func(c *Config) { c.Signer, c.MaxAhead = signer, 1<<20 })
		g.Permit(Permit{Epoch: 1, First: 1, Last: base + 1<<20})
		n := openLeap(t, g)
		defer func() { _ = n.out.Close() }()
		n.say(leapVersionLine("v5.0.3"))

		var now int64
		var answer func()
		clock := func() chain.Slot { return chain.SlotAt(base.UnixMilli() + now) }
		pass := func(t *rapid.T) { now += rapid.SampledFrom([]int64{0, 0, 1, 499, 500}).Draw(t, "ms") }
		near := func(t *rapid.T) chain.Slot { return clock() + chain.Slot(rapid.IntRange(0, 6).Draw(t, "slot")) - 2 }
		head, logged := chain.Block{Num: 100, Slot: near(rt)}, false
		moved := func(t *rapid.T) { // an old block, or one whose application threw, is not logged
			if logged = rapid.Bool().Draw(t, "logged"); logged {
				n.say(receivedLine(head.Num, head.Slot))
			}
		}
		rt.Repeat(map[string]func(*rapid.T){
			"wait": pass,
			"receive": func(t *rapid.T) {
				head = chain.Block{Num: head.Num + 1, Slot: max(head.Slot+1, near(t))}
				moved(t)
			},
			"switch": func(t *rapid.T) {
				n.say(switchLine())
				head = chain.Block{Num: head.Num + rapid.Uint32Range(0, 2).Draw(t, "height") - 1, Slot: near(t)}
				moved(t)
			},
			"receive for another fork": func(t *rapid.T) {
				n.say(receivedLine(head.Num, near(t)), notAppliedLine(head.Num, head.Slot))
				logged = true
			},
			"fail": func(t *rapid.T) { n.say(exceptionLine()+receivedLine(head.Num, near(t)), exceptionLine()) },
			"ask": func(*rapid.T) {
				answered, then := g.ExpectHead(), head
				answer = func() { answered(then) }
			},
			"answer": func(t *rapid.T) {
				if answer == nil {
					t.Skip("no question")
				}
				if rapid.Bool().Draw(t, "read first") {
					n.settle()
				}
				answer()
			},
			"produce": func(t *rapid.T) {
				from, first := now, clock()
				pass(t)
				slot := max(clock(), head.Slot) + 1
				pass(t)
				certain := logged && max(first, head.Slot) == max(clock(), head.Slot)
				fresh := slot > g.Status().Highest
				n.say(leapStartLine(head.Num+1, from, now), timerLine(head.Num+1))
				switch refusal := n.ask(fmt.Sprint(slot)); {
				case refusal != "" && certain && fresh:
					t.Fatalf("slot %d was refused: %s", slot, refusal)
				case refusal != "":
					n.say(exceptionLine(), abortLine())
				case g.Status().Last.Slot != slot:
					t.Fatalf("slot %d was signed as slot %d", slot, g.Status().Last.Slot)
				default:
					head, logged = chain.Block{Num: head.Num + 1, Slot: slot}, true
					n.say(producedLine(head.Num, slot))
				}
			},
		})
	})
}

func TestClockWatch(t *testing.T) {
	w := watchClock()
	defer w.close()
	w.takeStep() // the machine's clock may really have been set
	if w.takeStep() {
		t.Error("a clock that nobody sets counts as set")
	}
	late := &clockWatch{-1}
	defer late.close()
	if !late.takeStep() {
		t.Error("without the kernel's timer the clock counts as steady")
	}
	late.takeStep()
	if late.takeStep() {
		t.Error("a timer that could not be created at first is never created")
	}
}
