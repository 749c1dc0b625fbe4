package gate

import (
	"strings"
	"testing"
	"time"

	"roundtable/chain"
)

func TestLogProblem(t *testing.T) {
	const slot = 1_700_000_000
	line := func(method, message string) string {
		return logged("debug", "nodeos", "producer_plugin.cpp", 1865, method, message)
	}
	leap := line("start_block", "Starting block #27 at 2026-12-26T05:39:26.276 producer eosio")
	var now time.Time
	follow := func(g *Gate, slots int) {
		for range slots + 1 {
			now = now.Add(chain.SlotMillis * time.Millisecond)
			g.Applied(g.clock())
		}
	}
	for _, c := range []struct {
		name string
		run  func(g *Gate, n *fakeNode)
		want string
	}{
		{"nothing seen yet", func(*Gate, *fakeNode) {}, ""},
		{"Spring", func(_ *Gate, n *fakeNode) { n.announce(27, slot) }, ""},
		{"Leap without its version", func(_ *Gate, n *fakeNode) { n.say(leap) }, `unknown line "Starting block #27 at 2026`},
		{"a readable line follows", func(_ *Gate, n *fakeNode) { n.say(leap, startLine(27, slot, "eosio")) }, ""},
		{"another timer line", func(_ *Gate, n *fakeNode) {
			n.say(line("operator()", "Produce block timer for #27"), startLine(27, slot, "eosio"))
		}, `unknown line "Produce block timer`},
		{"silent", func(g *Gate, _ *fakeNode) { follow(g, maxSilentSlots) }, `without writing "Starting block"`},
		{"silent for a moment", func(g *Gate, _ *fakeNode) { follow(g, maxSilentSlots-1) }, ""},
		{"speaks again", func(g *Gate, n *fakeNode) { follow(g, maxSilentSlots); n.announce(27, slot) }, ""},
		{"silent while it catches up", func(g *Gate, _ *fakeNode) {
			for range 100 {
				now = now.Add(time.Second)
				g.Applied(g.clock() - 1000)
			}
		}, ""},
		{"windows of full blocks, read after their lines", func(g *Gate, n *fakeNode) {
			for range 2 {
				n.say(startLine(27, g.clock()+chain.WindowSlots, "eosio"))
				g.drainBatch(g.run)
				for i := range chain.Slot(chain.WindowSlots) {
					g.Applied(g.clock() + i)
				}
				now = now.Add(6 * time.Second)
			}
			g.Applied(g.clock())
		}, ""},
		{"no timer line", func(g *Gate, n *fakeNode) {
			g.Permit(Permit{Epoch: 1, First: 1, Last: slot})
			for range maxUnannouncedRequests {
				n.say(startLine(27, slot, "eosio"))
				n.ask("a")
			}
		}, "without announcing the block"},
		{"no timer line, a while ago", func(g *Gate, n *fakeNode) {
			g.Permit(Permit{Epoch: 1, First: 1, Last: slot})
			for range maxUnannouncedRequests {
				n.say(startLine(27, slot, "eosio"))
				n.ask("a")
			}
			now = now.Add(failureSlots * chain.SlotMillis * time.Millisecond)
		}, ""},
		{"another timer line, a while ago", func(g *Gate, n *fakeNode) {
			n.say(line("operator()", "Produce block timer for #27"), startLine(27, slot, "eosio"))
			g.drainBatch(g.run)
			now = now.Add(failureSlots * chain.SlotMillis * time.Millisecond)
		}, ""},
		{"requests that piled up while the manager stalled", func(g *Gate, n *fakeNode) {
			g.Permit(Permit{Epoch: 1, First: 1, Last: slot})
			n.say(startLine(27, slot, "other"))
			for range maxUnannouncedRequests {
				abandoned := func() error { return errHungUp }
				q := request{run: 1, key: public(t, devPublic), stdout: n.stdout, hungUp: abandoned}
				if _, _, err := g.sign(t.Context(), q); err == nil {
					t.Error("got a signature for an abandoned request, want a refusal")
				}
			}
		}, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			now = time.UnixMilli(chain.Slot(slot).UnixMilli())
			g := newGate(t, func(c *Config) { c.Now = func() time.Time { return now } })
			c.run(g, openNode(t, g))
			g.drainBatch(g.run)
			if got := g.LogProblem(); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
				t.Errorf("got %q, want %q", got, c.want)
			}
			openNode(t, g)
			if got := g.LogProblem(); got != "" {
				t.Errorf("the next run of nodeos inherits %q", got)
			}
		})
	}
}

func TestLastRefusalNamesTheCause(t *testing.T) {
	var m refusals
	began := time.Now()
	for _, step := range []struct {
		after        time.Duration
		reason, want string
	}{
		{0, ReasonNoLease, ReasonNoLease},
		{time.Second, ReasonSignerError, ReasonSignerError},
		{2 * time.Second, ReasonClosed, ReasonSignerError},
		{3 * time.Second, ReasonBadRequest, ReasonSignerError},
		{2 * causeWindow, ReasonOutOfRange, ReasonOutOfRange},
	} {
		if m.add(Refusal{Reason: step.reason, At: began.Add(step.after)}); m.last.Reason != step.want {
			t.Errorf("after %s: %s, want %s", step.reason, m.last.Reason, step.want)
		}
	}
}

func TestAFloodOfRefusalsIsSlowed(t *testing.T) {
	now := time.Now()
	g := newGate(t, func(c *Config) { c.Now = func() time.Time { return now } })
	defer serveGate(t, g)()
	request := nodeosRequest(g.cfg.Socket, digestOf("a"), g.cfg.Signer.Keys()[0])
	for range floodThreshold + 1 {
		exchange(t, g, request)
	}
	if took := time.Since(now); took < 2*floodDelay {
		t.Errorf("%d refusals in one slot took %s", floodThreshold+1, took)
	}
}
