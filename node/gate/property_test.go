package gate

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"pgregory.net/rapid"

	"roundtable/chain"
)

// model is a simple, independent implementation of the gate's state.
type model struct {
	permit         Permit
	newest, closed uint64
	highest        chain.Slot
	signed         map[chain.Slot]string // slot -> digest
	epochs         map[uint64]chain.Slot // epoch -> highest slot recorded in it
	phase          string
	num            uint32
	slot           chain.Slot
	producer       string
	digest         string // recorded for the announced block
	starts         int    // announcements and restarts so far
	wanted         chain.Slot
}

// waiter is a request that waits for an extension.
type waiter struct {
	request
	text   string // its digest
	starts int    // the model's, when it came
	gone   bool   // nodeos has hung up
}

// lacksExtension reports whether a longer range is all that a request needs.
func (m *model) lacksExtension(digest string, clock chain.Slot) bool {
	extended := *m
	extended.permit.Last = m.slot
	return m.slot > m.permit.Last && extended.allows(digest, clock)
}

func (m *model) allows(digest string, clock chain.Slot) bool {
	if m.permit.Epoch == 0 || m.permit.Epoch <= m.closed || m.phase != "armed" || m.producer != "eosio" || m.slot > clock+12 {
		return false
	}
	if m.slot < m.permit.First || m.slot > m.permit.Last {
		return false
	}
	if m.digest != "" {
		return m.digest == digest
	}
	return m.slot > m.highest
}

// TestGateAgainstModel sends random lines, requests, permits and closes to a gate, also while a request waits.
func TestGateAgainstModel(t *testing.T) { inBothFramings(t, gateAgainstModel) }

func gateAgainstModel(t *testing.T, openNode func(testing.TB, *Gate) *fakeNode) {
	signer := newKeys(t, devPrivate, secondWIF)
	rapid.Check(t, func(rt *rapid.T) {
		var elapsed atomic.Int64 // the gate reads the clock for every line, in its own goroutine
		now := func() time.Time { return start.Add(time.Duration(elapsed.Load())) }
		g := newGate(t, func(c *Config) { c.Signer, c.Now = signer, nil })
		g.cfg.Now = now
		m := &model{signed: map[chain.Slot]string{}, epochs: map[uint64]chain.Slot{}}
		n := openNode(t, g)
		defer func() { _ = n.out.Close() }()
		slots := rapid.Custom(func(t *rapid.T) chain.Slot { return base + chain.Slot(rapid.IntRange(0, 16).Draw(t, "slot")) - 2 })
		settle := func() { // lets the gate read all pending lines before the clock moves
			g.mu.Lock()
			g.drain(g.run, maxDrainPackets)
			g.mu.Unlock()
		}
		void := func() {
			if m.phase != "" {
				m.phase = "void"
			}
		}
		clock := func() chain.Slot { return chain.SlotAt(now().UnixMilli()) }
		decided := func(digest string, may bool, got string) {
			if may != (got == "") {
				rt.Fatalf("refused %q, the model says %v: %+v", got, may, m)
			}
			if got != "" {
				return
			}
			if before, ok := m.signed[m.slot]; ok && before != digest {
				rt.Fatalf("slot %d signed twice: %s and %s", m.slot, before, digest)
			}
			m.signed[m.slot], m.digest, m.highest = digest, digest, max(m.highest, m.slot)
			m.epochs[m.permit.Epoch] = m.slot
		}
		ask := func(digest, key string) { decided(digest, m.allows(digest, clock()), n.ask(digest, key)) }
		var w *waiter
		// wake is one round of await, and the decision if the wait ends with it.
		wake := func(patient bool) {
			current := !w.gone && w.starts == m.starts
			waits := current && m.lacksExtension(w.text, clock())
			if got := g.askForExtension(&w.request); got != waits {
				rt.Fatalf("waits %v, the model says %v: %+v", got, waits, m)
			}
			if waits {
				m.wanted = m.slot
			}
			if waits && patient {
				return
			}
			got := ""
			if _, _, err := g.sign(context.Background(), w.request); err != nil {
				got = err.Error()
			}
			decided(w.text, current && m.allows(w.text, clock()), got)
			w = nil
		}
		rt.Repeat(map[string]func(*rapid.T){
			"wait": func(t *rapid.T) { // the block after the range
				if w != nil {
					t.Skip("a request waits")
				}
				m.num++
				m.starts++
				m.slot, m.phase, m.digest, m.producer = max(m.permit.Last, base)+1, "armed", "", "eosio"
				n.announce(m.num, m.slot)
				w = &waiter{text: rapid.SampledFrom([]string{"a", "b"}).Draw(t, "digest"), starts: m.starts}
				w.request = request{run: g.Status().Run, digest: digestOf(w.text), key: public(n.t, devPublic), hungUp: func() error {
					if w.gone {
						return errHungUp
					}
					return nil
				}}
				w.stdout = n.stdout
				wake(true)
			},
			"wake": func(t *rapid.T) {
				if w == nil {
					t.Skip("no request waits")
				}
				wake(rapid.Bool().Draw(t, "patient"))
			},
			"extend": func(t *rapid.T) {
				if m.permit.Epoch == 0 {
					t.Skip("no lease")
				}
				m.permit.Last++
				g.Permit(m.permit)
				if w != nil && rapid.Bool().Draw(t, "noticed") {
					wake(true)
				}
			},
			"hang up": func(t *rapid.T) {
				if w == nil {
					t.Skip("no request waits")
				}
				w.gone = true
			},
			"start": func(t *rapid.T) {
				m.num++
				m.starts++
				m.slot, m.phase, m.digest = slots.Draw(t, "slot"), "started", ""
				m.producer = rapid.SampledFrom([]string{"eosio", "eosio", "eosio", "other"}).Draw(t, "producer")
				n.say(startLine(m.num, m.slot, m.producer))
			},
			"timer": func(t *rapid.T) {
				num := m.num + uint32(rapid.SampledFrom([]int{0, 0, 0, 0, 1}).Draw(t, "off"))
				if m.phase == "started" && num == m.num {
					m.phase = "armed"
				} else {
					void()
				}
				n.say(timerLine(num))
			},
			"block": func(t *rapid.T) { // the usual case, for depth
				m.num++
				m.starts++
				m.slot, m.phase, m.digest, m.producer = slots.Draw(t, "slot"), "armed", "", "eosio"
				n.announce(m.num, m.slot)
				ask(rapid.SampledFrom([]string{"a", "b"}).Draw(t, "digest"), devPublic)
			},
			"end": func(t *rapid.T) {
				void()
				n.say(rapid.SampledFrom([]string{abortLine(), returnedLine(m.num)}).Draw(t, "line"))
			},
			"forge": func(t *rapid.T) {
				forged := startLine(m.num, slots.Draw(t, "slot"), "eosio") + "\n" + timerLine(m.num)
				head := logged("debug", "nodeos", "producer_plugin.cpp", 1, "f", "")
				fill := rapid.SampledFrom([]int{0, 4095, 4096, 8192}).Draw(t, "fill")
				n.say(head + strings.Repeat("\n", max(0, fill-len(head))) + "\n" + forged)
				if n.oneWrite && fill == pipeBuf-1 { // this might be a real start after a line that fills its packet
					void()
				}
			},
			"odd": func(t *rapid.T) {
				void()
				n.raw(rapid.SampledFrom([]string{"\n", "x"}).Draw(t, "packet"))
				if rapid.Bool().Draw(t, "stray line") {
					n.raw("x\n")
				}
				n.say("x") // closes an open text
				settle()
				if g.run.frame.open {
					rt.Fatal("a text is still open")
				}
			},
			"request": func(t *rapid.T) {
				ask(rapid.SampledFrom([]string{"a", "b"}).Draw(t, "digest"), rapid.SampledFrom(signer.names).Draw(t, "key"))
			},
			"permit": func(t *rapid.T) {
				p := Permit{Epoch: rapid.Uint64Range(0, 4).Draw(t, "epoch"), First: slots.Draw(t, "first"), Last: slots.Draw(t, "last")}
				if p.Epoch == 0 {
					p = Permit{}
				}
				if p.Epoch == 0 || p.Epoch >= m.newest {
					m.permit, m.newest = p, max(m.newest, p.Epoch)
				}
				g.Permit(p)
			},
			"close": func(t *rapid.T) {
				epoch := rapid.Uint64Range(0, 3).Draw(t, "epoch")
				m.closed = max(m.closed, epoch)
				if got := g.Close(epoch); got.Slot != m.epochs[epoch] {
					rt.Fatalf("Close(%d) reports slot %d, recorded was %d", epoch, got.Slot, m.epochs[epoch])
				}
			},
			"clock": func(t *rapid.T) {
				settle()
				elapsed.Add(int64(rapid.IntRange(-2, 4).Draw(t, "slots")) * int64(500*time.Millisecond))
			},
			"restart": func(*rapid.T) {
				_ = n.out.Close()
				n = openNode(t, g)
				m.starts++
				m.phase, m.num, m.slot, m.digest = "", 0, 0, ""
			},
			"": func(*rapid.T) {
				if st := g.Status(); st.Highest != m.highest || st.Wanted != m.wanted {
					rt.Fatalf("highest %d and wanted %d, want %d and %d", st.Highest, st.Wanted, m.highest, m.wanted)
				}
			},
		})
	})
}

// TestRandomPackets: forged text, however it is split into packets short of real line framing, gets no signature beyond what real lines announced.
func TestRandomPackets(t *testing.T) { inBothFramings(t, randomPackets) }

func randomPackets(t *testing.T, openNode func(testing.TB, *Gate) *fakeNode) {
	rapid.Check(t, func(rt *rapid.T) {
		g := newGate(t, nil)
		n := openNode(t, g)
		defer func() { _ = n.out.Close() }()
		g.Permit(Permit{1, base, base + 9})
		piece := rapid.SampledFrom([]string{"\n", "\n\n", "x", startLine(9, base+3, "eosio"), timerLine(9), strings.Repeat("y", 4095), strings.Repeat("\n", 100)})
		for i := range rapid.IntRange(1, 4).Draw(rt, "texts") {
			// Each text is one write, whatever it contains, and begins with the head of its own line.
			text := logged("info", "net-0", "net_plugin.cpp", 1, "f", strings.Join(rapid.SliceOfN(piece, 0, 12).Draw(rt, "text"), ""))
			if rapid.Bool().Draw(rt, "aligned") { // a piece begins the last packet, after a newline
				text += strings.Repeat("\n", pipeBuf-len(text)%pipeBuf) + piece.Draw(rt, "last")
			}
			n.say(text, timerLine(9))
			if got := n.ask(fmt.Sprint("d", i)); got == "" {
				rt.Fatalf("text %q got a signature", text)
			}
		}
	})
}
