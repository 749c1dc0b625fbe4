package manager

import (
	"net"
	"strconv"
	"time"

	"roundtable/config"
	"roundtable/internal/antelope/nodehistory"
	"roundtable/internal/feature/offer"
	"roundtable/node"
)

// offerRefreshInterval is how often the node's files are reread while its state is unchanged.
const offerRefreshInterval = time.Minute

// offerReader determines which API features this member offers. It also works while the node is down, when others must
// take over.
type offerReader struct {
	state     node.State
	readAt    time.Time
	fromFiles offer.Offer
}

func (r *offerReader) read(
	c *config.Config, setup node.Setup, st node.Status, view *node.View, kept nodehistory.History,
) *offer.Offer {
	every := offerRefreshInterval
	if r.fromFiles.KeepsHistory() && r.fromFiles.FirstHistory == 0 { // the history logs are still empty
		every = time.Second
	}
	if st.State != r.state || time.Since(r.readAt) >= every {
		n := nodehistory.Of(c.Node.ConfigDir, setup.DataDir, setup.Settings())
		r.state = st.State
		r.readAt = time.Now()
		r.fromFiles = offer.OfNode(n.Settings, c.Node.HTTP)
		r.fromFiles.FirstHistory = n.FirstBlock()
	}
	o := r.fromFiles
	if _, port, err := net.SplitHostPort(c.PublicAPI.Listen); err == nil {
		number, _ := strconv.ParseUint(port, 10, 16) // the configuration was validated
		o.Port, o.Paths = uint16(number), offer.HashPaths(c.PublicAPI.Paths)
	}
	o.FirstBlock = view.Earliest
	if o.FirstBlock == 0 && kept.Kinds&nodehistory.BlockLog != 0 {
		o.FirstBlock = 1
	}
	return &o
}
