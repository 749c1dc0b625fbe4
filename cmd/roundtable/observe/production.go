package observe

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cluster/production"
	"roundtable/node"
)

var verdictTexts = map[string]string{
	wire.VerdictOut: "Not producing.", wire.VerdictUnknown: "Production unknown.",
	wire.VerdictProducing: "Producing.", wire.VerdictIdle: "Not in the schedule.",
}

// judge returns the verdict on the blocks that have been read. The caller holds w.mu.
func (w *Watcher) judge(v *node.View, now time.Time) production.Answer {
	c := chainOf(&w.blocks, v, w.cfg.Producers)
	scheduled := slices.DeleteFunc(slices.Clone(w.cfg.Producers), func(name string) bool {
		return !slices.Contains(c.Schedule, name)
	})
	if len(c.Schedule) == 0 {
		return production.Answer{Verdict: wire.VerdictUnknown}
	}
	slot := chain.SlotAt(now.UnixMilli())
	return production.Judge(withLatest(w.counted.marks, c, slot), scheduled, w.followsChain(v, now), slot)
}

// followsChain reports whether the newest block that has been read is recent.
func (w *Watcher) followsChain(v *node.View, now time.Time) bool {
	return v.Running && now.Sub(time.UnixMilli(w.blocks.lastSlot().UnixMilli())) <= maxHeadAge
}

// production returns the verdict as a manager reports it; the zero value if no account is watched.
func (w *Watcher) production(v *node.View, now time.Time) wire.Production {
	if len(w.cfg.Producers) == 0 {
		return wire.Production{}
	}
	a := w.judge(v, now)
	p := wire.Production{Verdict: a.Verdict, Text: verdictTexts[a.Verdict], Missed: a.Missed}
	if a.Missed > 0 && a.LastSigned != 0 { // otherwise the outage may be older than the marks
		p.Since = formatSlotTime(a.Since)
	}
	return p
}
