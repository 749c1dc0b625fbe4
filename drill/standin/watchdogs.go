package standin

import (
	"fmt"
	"strings"
)

// Faults that a watchdog must notice: silent peers, and running out of space.

// mute serves /sim/mute: the node ignores everything but handshakes from its current peers. With the body "all", it
// mutes future peers too, until the node restarts.
func (n *Node) mute(body []byte) response {
	n.net.mute.Store(string(body) == "all")
	for _, p := range n.net.peers() {
		p.mute.Store(true)
	}
	return ok200(resultOK)
}

func (p *peer) isMuted(kind byte) bool {
	return kind != msgHandshake && kind != msgGoAway && (p.mute.Load() || p.net.mute.Load())
}

// simulatedSpace returns the size and free space of the disk or state database in MiB, from a line "WHAT SIZE FREE" in
// sim-space-file.
func (o *options) simulatedSpace(resource string) (size, free uint64, ok bool) {
	if file := o.get("sim-space-file"); file != "" {
		for line := range strings.Lines(readSimFile(file)) {
			if n, _ := fmt.Sscanf(line, resource+" %d %d", &size, &free); n == 2 {
				return size, free, true
			}
		}
	}
	return 0, 0, false
}

// stateExhausted reports whether the state database's free space is below its guard size. nodeos then shuts down
// cleanly.
func (n *Node) stateExhausted() bool {
	_, free, ok := n.opts.simulatedSpace("state")
	if !ok || free >= uint64(n.opts.num("chain-state-db-guard-size-mb")) {
		return false
	}
	n.log.log(logDefault, levelError, site{"chain_plugin.cpp", 1260, "log_guard_exception"}, "Database has reached an unsafe level of usage, shutting down to avoid corrupting the database.  "+
		"Please increase the value set for \"chain-state-db-size-mb\" and restart the process!")
	n.log.log(logDefault, levelError, site{"chain_plugin.cpp", 1270, "handle_guard_excepti"}, "database chain::guard_exception, quitting...")
	return true
}
