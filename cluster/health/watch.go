package health

import (
	"slices"

	"roundtable/internal/antelope/nodehistory"
)

// Watch is what a member's watchdog (manager/watchdog) sees at its node. Times are in seconds.
type Watch struct {
	Behind    int    `json:"b,omitempty"` // how long the node has received no block although other members' have; 0: it does
	Tried     int    `json:"t,omitempty"` // how often its peers were connected again since
	Restarted bool   `json:"r,omitempty"` // and that it was restarted for it
	Still     int    `json:"s,omitempty"` // how long no member's node has received a block, if that is too long
	Stranded  bool   `json:"o,omitempty"` // its peers have probably pruned its next block
	First     uint32 `json:"e,omitempty"` // the oldest block that the node has; 0: unknown
	Rooms     []Room `json:"m,omitempty"` // what runs out of room, the worst first
	Kept      Kept   `json:"k,omitzero"`

	History nodehistory.Report `json:"h,omitzero"`
}

// History returns the history of the member's node as a restore would find it. No snapshot fits a forked node.
func (r Report) History() nodehistory.History {
	h := r.Watch.History.History
	switch {
	case r.Forked:
		h.Fit = nodehistory.Range{}
	case r.Node == "running" && !h.Fit.Empty(): // its logs have grown since the member looked at them
		h.Fit.To = max(h.Fit.To, r.LIB)
	}
	return h
}

// Kept is former data of the node that may exist nowhere else, and that only an operator removes.
type Kept struct {
	Folders int    `json:"n"` // 0: there is none
	Dir     string `json:"d"` // the oldest of them
	What    string `json:"w"` // the most valuable thing in any of them, such as "state history"
	MiB     int64  `json:"s"` // of all folders
}

// MaxRooms was the limit of Watch.Rooms.
//
// Deprecated: there is no limit.
const MaxRooms = 2

// Room is a disk with data of the node, or its state database, that is nearly full or soon will be. Sizes are in MiB.
type Room struct {
	Dir   string `json:"d,omitempty"` // on the disk; "": the state database
	Left  uint64 `json:"l"`           // until nodeos stops
	Size  uint64 `json:"s"`           // of all of it
	Full  int64  `json:"f,omitempty"` // seconds until nothing is left, by the growth of the last hours; 0: not known
	Tight bool   `json:"t,omitempty"` // so little that another member should produce

	// The rest is only for the state database.

	Exhausted bool   `json:"x,omitempty"` // nodeos has stopped for it, and will again
	Limit     uint64 `json:"m,omitempty"` // the largest size that the host's memory allows; 0: none
	InArgs    bool   `json:"a,omitempty"` // an argument of nodeos sets the size, so an overlay cannot
}

// Tight reports whether the node may soon stop for lack of room.
func (w Watch) Tight() bool {
	return slices.ContainsFunc(w.Rooms, func(r Room) bool { return r.Tight })
}
