package model

import (
	"cmp"
	"testing"
)

// The lease's model assumes that a gate knows the slot of a request. This one checks that assumption for a nodeos that
// outlives its gate [S5, L10]: managers crash at any packet, and the keeper discards any number of packets.

// packet is one write of nodeos. slot is the slot that its text announces, or seems to.
type packet struct {
	slot          int
	newline, full bool
	asks          int // after this packet nodeos asks for a signature for this slot
}

// nodeosLog has three blocks. Each announcement is followed by a long text whose last packet a peer has forged.
func nodeosLog() (log []packet) {
	for slot := 1; slot <= 3; slot++ {
		log = append(log, packet{slot: slot}, packet{newline: true},
			packet{full: true}, packet{slot: slot + 5}, packet{newline: true, asks: slot})
	}
	return log
}

type adoptionRules struct {
	skipToNewline bool // a new gate trusts nothing before the first newline packet
	oneReader     bool // the keeper reads only while there is no gate
	forget        bool // a new gate knows no earlier announcement
}

type pipeWorld struct {
	read            int // packets
	gate, inText    bool
	text, announced int
}

// misattributes reports whether some gate can take a request for one of another slot.
func (r adoptionRules) misattributes() bool {
	log, seen := nodeosLog(), map[pipeWorld]bool{}
	for queue := []pipeWorld{{gate: true}}; len(queue) > 0; queue = queue[1:] {
		w := queue[0]
		if seen[w] {
			continue
		}
		seen[w] = true
		if w.gate && w.announced != 0 && log[w.read-1].asks != 0 && log[w.read-1].asks != w.announced {
			return true
		}
		replaced := pipeWorld{read: w.read, gate: !w.gate, inText: r.skipToNewline} // a crash, or an adoption
		if !r.forget {
			replaced.announced = w.announced
		}
		if queue = append(queue, replaced); w.read == len(log) {
			continue
		}
		p := log[w.read]
		if w.read++; !w.gate || !r.oneReader {
			queue = append(queue, w) // the keeper has discarded it
		}
		if w.gate {
			queue = append(queue, w.afterReading(p))
		}
	}
	return false
}

func (w pipeWorld) afterReading(p packet) pipeWorld {
	switch {
	case p.newline:
		w.announced, w.text, w.inText = cmp.Or(w.text, w.announced), 0, false
	case w.inText || p.full:
		w.text, w.inText = 0, true
	default:
		w.text, w.inText = p.slot, true
	}
	return w
}

func TestAnAdoptedNodesRequestsKeepTheirSlots(t *testing.T) {
	for rules, broken := range map[adoptionRules]bool{
		{true, true, true}: false, {false, true, true}: true, {true, false, true}: true, {true, true, false}: true,
	} {
		if rules.misattributes() != broken {
			t.Errorf("%+v: a request can get a wrong slot: %t", rules, !broken)
		}
	}
}
