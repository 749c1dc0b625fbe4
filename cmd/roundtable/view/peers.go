package view

import (
	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/internal/textutil"
)

// PeerGroup returns a state and the configured peers that are in it, such as "down: a:9876, b:9876 and 3 more".
func PeerGroup(g wire.PeerGroup) string {
	return g.State + ": " + textutil.ShortListOf(g.Addresses, len(g.Addresses), len(g.Addresses)+g.Omitted)
}

// printPeers prints a field of Member: the configured p2p peers, with a line for each state.
func printPeers(w *term.Printer, width int, peers *wire.ConfiguredPeers) {
	if peers == nil {
		w.Field(width, "peers", "unknown")
		return
	}
	if len(peers.Groups) == 0 {
		w.Field(width, "peers", "none configured")
	}
	styles := map[string]term.Style{wire.PeerDown: term.Red, wire.PeerUnstable: term.Yellow}
	label := "peers"
	for _, g := range peers.Groups {
		w.Field(width, label, styles[g.State].Paint(PeerGroup(g)))
		label = ""
	}
}
