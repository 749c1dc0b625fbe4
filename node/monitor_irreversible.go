package node

import (
	"context"
	"errors"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

// maxProbes limits the requests per newestBlock call.
const maxProbes = chain.WindowSlots

// holdsBlocksBack reports whether the node uses read-mode = irreversible, and so has blocks newer than its reported
// head. Before Savanna, that head is about three minutes old.
func holdsBlocksBack(i nodeapi.Info) bool { return i.HeadNum == i.LIBNum && i.ForkHeadNum > i.HeadNum }

// newestBlock returns the newest block that a node in irreversible mode has received. known is the previous result. The
// blocks must be queried directly: get_info omits the newest block's time, and Spring refreshes get_info only when
// finality advances.
func (m *Monitor) newestBlock(ctx context.Context, info nodeapi.Info, known chain.Block) chain.Block {
	if known.Num < info.ForkHeadNum { // the estimate assumes no missed slots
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
			if !errors.Is(err, nodeapi.ErrUnknownBlock) {
				m.cfg.Log.Debug("looking for the newest block", "err", err)
			}
			break
		}
		known = b.Block()
	}
	return known
}
