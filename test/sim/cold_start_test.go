package sim_test

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

// After a long power failure, only one standby's node has our last block. The others wait for that member, as it may have
// been recovered. Its manager then reports some seconds before its node can deliver the block.
func TestAMemberThatReturnsLateGetsTimeToDeliverItsBlocks(t *testing.T) {
	scenario(t, 1, func(w *world) error {
		late := w.others(w.holder())[0]
		if err := errors.Join(w.killAll(w.members...), w.pass(2*time.Minute)); err != nil {
			return err
		}
		kept := late.node.top()
		for _, m := range w.others(late) {
			m.node.mu.Lock()
			m.node.head = kept.below
			m.node.mu.Unlock()
		}
		connect := w.p2pWays(late, true)
		err := errors.Join(w.startAll(w.others(late)...), w.pass(time.Minute), w.signsAlone(""),
			w.start(late), w.pass(10*time.Second), connect(), w.resumes())
		if !w.holder().node.top().has(kept.Block) {
			return errors.Join(err, fmt.Errorf("%s produces without block %d", w.holder().id, kept.Num))
		}
		return err
	})
}
