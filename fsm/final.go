package fsm

import "roundtable/chain"

// finalSince is the entry version that introduced State.Final.
const finalSince = 7

// advanceFinal records a newer irreversible block of ours. A new holder's node may still report an older one.
func (s *State) advanceFinal(b chain.Block) {
	if b.Slot > s.Final.Slot && b.Num > s.Final.Num && b.Slot <= s.Lease.Last {
		s.Final = b
	}
}

// rollBack clears Final and LastBlock, because the next holder's node lacks those blocks.
func (s *State) rollBack(e Entry, holder string) {
	s.addHistory(e, "chain.rolled_back", holder, "an operator gave up our final block %d %s", s.Final.Num, s.Final.ID)
	s.Final = chain.Block{}
	s.LastBlock = chain.Block{}
}
