package view

import (
	"fmt"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

// BlockLookup prints a block and, if the requested time falls in a gap after it, the missed slots.
func BlockLookup(w *term.Printer, v wire.BlockLookup) {
	const width = 10
	if v.Estimate != 0 {
		w.Line("about block %d", v.Estimate)
		w.Field(width, "time", v.At)
		w.Field(width, "state", "an estimate: each slot that the chain misses delays this block by 0.5 s")
		return
	}
	state := "reversible: a fork may still replace it"
	if v.Block.Irreversible {
		state = "irreversible"
	}
	w.Line("block %d", v.Block.Num)
	w.Field(width, "time", v.Block.Time)
	w.Field(width, "producer", v.Block.Producer)
	w.Field(width, "id", v.Block.ID)
	w.Field(width, "state", state)
	if gap := v.Gap; gap != nil {
		w.Field(width, "missed", fmt.Sprintf("there is no block at %s: the chain missed %s",
			v.At, Plural(int(gap.MissedSlots), "slot")))
		w.Field(width, "next", fmt.Sprintf("block %d at %s", gap.Next.Num, gap.Next.Time))
	}
}
