package health

import (
	"math"
	"strconv"
	"strings"

	"roundtable/chain/nodeargs"
)

// OfferOfNode returns the Offer fields that nodeos' settings determine. managerAPI is the node.http setting.
func OfferOfNode(settings []nodeargs.Setting, managerAPI string) Offer {
	n := nodeSettings(settings)
	history := nodeargs.HasPlugin(settings, "state_history_plugin")
	o := Offer{Retains: n.retainedBlocks()}
	if mode := n.text("read-mode"); mode != "head" {
		o.ReadMode = mode
	}
	for feature, has := range map[OfferedFeatures]bool{
		OffersTransactions:         n.isOn("api-accept-transactions", true),
		OffersReadOnlyTransactions: n.text("producer-name") == "" && n.text("read-only-threads") != "0",
		OffersTransactionRetry:     n.number("transaction-retry-max-storage-size-gb") > 0,
		OffersTransactionStatus:    n.number("transaction-finality-status-max-storage-size-gb") > 0,
		OffersAccountQueries:       n.isOn("enable-account-queries", false),
		OffersTraces:               nodeargs.HasPlugin(settings, "trace_api_plugin"),
		OffersTraceHistory:         history && n.isOn("trace-history", false),
		OffersStateHistory:         history && n.isOn("chain-state-history", false),
		OffersFinalityHistory:      history && n.isOn("finality-data-history", false),
		OffersDirectAPI:            n.servesChainAPIOutside(managerAPI),
	} {
		if has {
			o.Features |= feature
		}
	}
	return o
}

type nodeSettings []nodeargs.Setting

func (n nodeSettings) text(key string) string {
	value, _ := nodeargs.Lookup(n, key)
	return value
}

// number returns 0 for a missing setting.
func (n nodeSettings) number(key string) uint64 {
	value, _ := strconv.ParseUint(n.text(key), 10, 32)
	return value
}

func (n nodeSettings) isOn(key string, byDefault bool) bool {
	value, found := nodeargs.Lookup(n, key)
	if !found {
		return byDefault
	}
	on, _ := nodeargs.Bool(value)
	return on
}

// retainedBlocks returns the value of Offer.Retains.
func (n nodeSettings) retainedBlocks() uint32 {
	const retain, files = "block-log-retain-blocks", "max-retained-block-files"
	switch stride := n.number("blocks-log-stride"); {
	case n.text(retain) != "":
		return uint32(max(n.number(retain), 1))
	case stride > 0 && n.text(files) != "":
		return uint32(min(max(stride*n.number(files), 1), math.MaxUint32))
	}
	return 0
}

func (n nodeSettings) servesChainAPIOutside(managerAPI string) bool {
	if n.text("unix-socket-path") != "" {
		return true
	}
	for _, s := range n {
		category, address, _ := strings.Cut(s.Value, ",")
		if s.Key == "http-category-address" && category == "chain_ro" && address != managerAPI {
			return true
		}
	}
	return false
}
