package nodedata

// Tx is exclusive access to a node's data, for a caller that inspects the data and then acts on it. Until Unlock, the
// caller must not call the Mover's own methods.
type Tx struct{ m *Mover }

// Lock waits until no data is being moved, and blocks other swaps until Unlock.
func (m *Mover) Lock() Tx {
	m.mu.Lock()
	return Tx{m}
}

// Unlock ends the exclusive access.
func (tx Tx) Unlock() { tx.m.mu.Unlock() }

// Unsettled is Mover.Unsettled.
func (tx Tx) Unsettled() (Swap, bool) {
	if tx.m.swap == nil {
		return Swap{}, false
	}
	return *tx.m.swap, true
}

// UndoInterrupted is Mover.UndoInterrupted.
func (tx Tx) UndoInterrupted() error { return tx.m.undoInterrupted() }

// Settle is Mover.Settle.
func (tx Tx) Settle() error { return tx.m.settle() }

// Reload reads the journal from disk again.
func (tx Tx) Reload() error { return tx.m.readSwap() }

// Rescue sets aside data that nodeos cannot use, so that the next start rebuilds it from a chain snapshot or, if
// snapshot is "", from the blocks. The `only` argument lists the data folder's entries to move; nil means all. source
// is a readable description of the new data, and suffix is appended to the set-aside folder's name. The node must be
// stopped.
func (tx Tx) Rescue(source, snapshot string, only []string, suffix string) error {
	return tx.m.startSwap(Swap{Rescue: true, Backup: source, Snapshot: snapshot, Only: only}, suffix)
}

// SwitchSnapshot makes the uncommitted swap start from another chain snapshot, and records those that have failed.
func (tx Tx) SwitchSnapshot(snapshot string, tried []string) error {
	next := *tx.m.swap
	next.Snapshot = snapshot
	next.Tried = tried
	return tx.m.writeSwap(&next, "another snapshot")
}

// Revert restores the uncommitted swap's previous data. Unlike Mover.PutBack, it does not log.
func (tx Tx) Revert() error { return tx.m.revert() }

// StartOver clears the uncommitted swap's new data after a failed start.
func (tx Tx) StartOver() error { return tx.m.startOver() }
