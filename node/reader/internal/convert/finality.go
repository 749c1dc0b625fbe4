package convert

import (
	"fmt"

	"roundtable/node/reader/internal/block"
)

// finality notices an input that changes to another chain. Where files are written, the archive does that.
type finality struct {
	branch []block.ID // the last block and its ancestors, from its last irreversible one if the input had that
	final  block.ID   // the highest irreversible block so far
}

// add returns an error if the block makes another one irreversible in the place of final.
func (f *finality) add(h block.Header) error {
	if i, ok := f.index(h.Parent.Number()); ok && f.branch[i] == h.Parent {
		f.branch = append(f.branch[:i+1], h.ID)
	} else {
		f.branch = []block.ID{h.Parent, h.ID}
	}
	lib := min(h.LIB, h.Number())
	if i, ok := f.index(f.final.Number()); ok && lib >= f.final.Number() && f.branch[i] != f.final {
		return fmt.Errorf("two different blocks %d are irreversible: %s and %s", f.final.Number(), f.final, f.branch[i])
	}
	if i, ok := f.index(lib); ok {
		if f.branch = f.branch[i:]; lib > f.final.Number() {
			f.final = f.branch[0]
		}
	}
	return nil
}

func (f *finality) index(number uint32) (int, bool) {
	if len(f.branch) == 0 || number < f.branch[0].Number() {
		return 0, false
	}
	i := int(number - f.branch[0].Number())
	return i, i < len(f.branch)
}
