package support

import (
	"roundtable/api/wire"
	"roundtable/node/nodelog"
)

// nodeos logs a line for each block, two a second, so whatever keeps or shows a member's log must treat those lines
// separately.

// IsBlockLine reports whether a line is nodeos' `Produced block` or `Received block`.
func IsBlockLine(l wire.LogLine) bool {
	if l.Source != wire.SourceNodeos {
		return false
	}
	e, ok := nodelog.ParseEvent(l.Message)
	return ok && (e.Kind == nodelog.EventProduced || e.Kind == nodelog.EventReceived)
}
