package node

import (
	"context"
	"errors"

	"roundtable/chain"
)

// maxProbes limits the requests of one call of newestBlock.
const maxProbes = chain.WindowSlots

// holdsBlocksBack reports whether get_info is that of a node with read-mode = irreversible, which has newer blocks than
// the one that it calls its head. Before Savanna, that one is about three minutes old.
func (i Info) holdsBlocksBack() bool { return i.HeadNum == i.LIBNum && i.ForkHeadNum > i.HeadNum }

// newestBlock returns the newest block that such a node has received. known is the previous result. get_info names a
// block but not its time, and Spring renews that answer only when finality advances, so the blocks are asked for.
func (m *Monitor) newestBlock(ctx context.Context, info Info, known chain.Block) chain.Block {
	if known.Num < info.ForkHeadNum { // this is right if no slot was missed
		slot := info.Head().Slot + chain.Slot(info.ForkHeadNum-info.HeadNum)
		known = chain.Block{Num: info.ForkHeadNum, ID: info.ForkHeadID, Slot: slot}
		b, err := m.cfg.Client.BlockInfo(ctx, known.Num)
		if err != nil {
			return known
		}
		known = b.Block()
	}
	for range maxProbes {
		if known.Slot > chain.SlotAt(m.cfg.Now().UnixMilli()) { // the next block is not due yet
			break
		}
		b, err := m.cfg.Client.BlockInfo(ctx, known.Num+1)
		if err != nil {
			if !errors.Is(err, ErrUnknownBlock) {
				m.cfg.Log.Debug("looking for the newest block", "err", err)
			}
			break
		}
		known = b.Block()
	}
	return known
}
