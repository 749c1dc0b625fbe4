package gate

import (
	"strings"
	"testing"
)

// The sender of a failing transaction influences the length of its line.
func TestALineThatFillsItsPacketsCostsNoBlock(t *testing.T) {
	inBothFramings(t, func(t *testing.T, open func(testing.TB, *Gate) *fakeNode) {
		for _, length := range []int{pipeBuf - 2, pipeBuf - 1, pipeBuf, pipeBuf + 1, 2*pipeBuf - 1, 2 * pipeBuf} {
			g := newGate(t, nil)
			g.Permit(Permit{1, base, base + 9})
			n, long := open(t, g), lineOfLength(length)
			n.say(startLine(7, base+1, "eosio"), long, long, timerLine(7), long)
			if got := n.ask("digest"); got != "" {
				t.Errorf("lines of %d bytes: got the refusal %q, want a signature", length, got)
			}
		}
	})
}

func lineOfLength(n int) string { return otherLine() + strings.Repeat("x", n-len(otherLine())) }

// nodeos starts block 7 again, for a slot beyond the lease. It must not be signed under its first announcement.
func TestADoubtfulStartEndsTheAnnouncement(t *testing.T) {
	g := newGate(t, nil)
	g.Permit(Permit{1, base, base + 1})
	n := openOneWriteNode(t, g)
	n.say(startLine(7, base+1, "eosio"), lineOfLength(pipeBuf-1), startLine(7, base+2, "eosio"), timerLine(7))
	if got := n.ask("digest"); got != ReasonStaleLine {
		t.Errorf("got %q, want %q", got, ReasonStaleLine)
	}
}

// What a wrapper writes through /dev/stdout is no packet, so the kernel appends nodeos' next line to it.
func TestASwallowedStartEndsTheAnnouncement(t *testing.T) {
	inBothFramings(t, func(t *testing.T, open func(testing.TB, *Gate) *fakeNode) {
		for _, before := range []string{"alive\n", "alive", strings.Repeat("x", pipeBuf)} {
			g := newGate(t, nil)
			g.Permit(Permit{1, base, base + 1})
			n := open(t, g)
			n.say(startLine(7, base+1, "eosio"), before+startLine(7, base+2, "eosio"), timerLine(7))
			if got := n.ask("digest"); got != ReasonStaleLine {
				t.Errorf("after %.9q: got %q, want %q", before, got, ReasonStaleLine)
			}
		}
	})
}

func TestAWrappersOutputDoesNotChooseTheFraming(t *testing.T) {
	inBothFramings(t, func(t *testing.T, open func(testing.TB, *Gate) *fakeNode) {
		for _, packets := range [][]string{{"\n"}, {"starting\n"}, {"starting", "\n"}, {"starting"}} {
			g := newGate(t, nil)
			g.Permit(Permit{1, base, base + 9})
			n := open(t, g)
			n.raw(packets...)
			n.say(otherLine())
			n.raw(packets...)
			n.say(otherLine())
			n.announce(7, base+1)
			if got := n.ask("digest"); got != "" {
				t.Errorf("after %q: got the refusal %q, want a signature", packets, got)
			}
		}
	})
}

func TestTheFramingsDoNotMix(t *testing.T) {
	start, timer := startLine(7, base+1, "eosio"), timerLine(7)
	leap := logged("info", "nodeos", "main.cpp", 1, "main", "nodeos version v5.0.3")
	for name, packets := range map[string][]string{
		"one write after two":          {otherLine(), "\n", start + "\n", timer + "\n"},
		"a text cut at its newline":    {otherLine() + "\n", start, "\n", timer, "\n"},
		"one write in the log of Leap": {leap + "\n", start + "\n", timer + "\n"},
	} {
		g := newGate(t, nil)
		g.Permit(Permit{1, base, base + 9})
		n := openOneWriteNode(t, g)
		n.raw(packets...)
		if got := n.ask("digest"); got != ReasonNoLine {
			t.Errorf("%s: got %q, want %q", name, got, ReasonNoLine)
		}
	}
}
