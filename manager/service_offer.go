package manager

import (
	"net"
	"strconv"
	"time"

	"roundtable/chain/nodefiles"
	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/node"
)

// offerRefreshInterval is how often the node's files are reread while its state is unchanged.
const offerRefreshInterval = time.Minute

// offerReader determines which API features this member offers. It also works while the node is down, when others must
// take over.
type offerReader struct {
	state     node.State
	readAt    time.Time
	fromFiles health.Offer
}

func (r *offerReader) read(
	c *config.Config, setup node.Setup, st node.Status, view *node.View, kept nodefiles.History,
) *health.Offer {
	every := offerRefreshInterval
	if r.fromFiles.KeepsHistory() && r.fromFiles.FirstHistory == 0 { // the history logs are still empty
		every = time.Second
	}
	if st.State != r.state || time.Since(r.readAt) >= every {
		n := nodefiles.HistorySetupOf(c.Node.ConfigDir, setup.DataDir, setup.Settings())
		r.state = st.State
		r.readAt = time.Now()
		r.fromFiles = health.OfferOfNode(n.Settings, c.Node.HTTP)
		r.fromFiles.FirstHistory = n.FirstBlock()
	}
	o := r.fromFiles
	if _, port, err := net.SplitHostPort(c.PublicAPI.Listen); err == nil {
		number, _ := strconv.ParseUint(port, 10, 16) // the configuration was validated
		o.Port, o.Paths = uint16(number), health.HashPaths(c.PublicAPI.Paths)
	}
	o.FirstBlock = view.Earliest
	if o.FirstBlock == 0 && kept.Kinds&nodefiles.BlockLog != 0 {
		o.FirstBlock = 1
	}
	return &o
}
