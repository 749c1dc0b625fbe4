package manager

import (
	"roundtable/api"
	"roundtable/api/blocktime"
)

// blockTime is the feature that converts between times and block numbers.
func (m *manager) blockTime() feature {
	return feature{Name: "block time", Extension: func(c api.Config) api.Extension {
		var local blocktime.Node
		if m.local != nil {
			local = m.local.Client
		}
		return blocktime.Extension(c.Self, local, c.Now)
	}}
}
