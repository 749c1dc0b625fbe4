package convert

import (
	"fmt"

	"roundtable/node/reader/internal/block"
)

// finality detects an input that switches to another chain. When writing files, the archive does this instead.
type finality struct {
	branch []block.ID // the last block and its known ancestors, back to its LIB
	final  block.ID   // the highest irreversible block so far
}

// add returns an error if the block finalizes a branch that conflicts with f.final.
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
		f.branch = f.branch[i:]
		if lib > f.final.Number() {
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
