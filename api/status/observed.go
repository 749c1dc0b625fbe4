package status

import (
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
)

// ObservedNode is what is known about a node that no manager runs. A nil field is unknown.
type ObservedNode struct {
	Now     time.Time
	Up      bool
	Head    chain.Block
	LIB     uint32
	Peers   *int
	Paused  *bool
	DB      *LocalDB
	Verdict string        // as in wire.Production; empty if no account is watched
	Account *wire.Total   // slot totals of the windows that ended since observation began
	Alerts  *[]wire.Alert // a pointer keeps the type comparable
}

// LocalDB is the usage of a node's state database, in bytes.
type LocalDB struct{ Size, Used, Free, Reclaimable uint64 }
