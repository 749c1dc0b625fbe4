package health

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// Members differ in the services that they provide, so not every member can replace another. An Offer describes those
// services. It is sent in each member's report, so its JSON keys are short.

// Offer is what a member provides to clients and peers. It is nil until the member has reported it.
type Offer struct {
	Port     uint16          `json:"p,omitempty"` // of its public API; 0: it has none
	Paths    []byte          `json:"x,omitempty"` // short hashes of public_api.paths
	ReadMode string          `json:"m,omitempty"` // "": head
	Features OfferedFeatures `json:"f,omitempty"`

	FirstBlock   uint32 `json:"b,omitempty"` // the oldest block that it has; 0: unknown
	FirstHistory uint32 `json:"h,omitempty"` // the oldest block in its state history and traces; 0: unknown
	Retains      uint32 `json:"r,omitempty"` // how many blocks it keeps; 0: all
}

// Substitute is a member that can serve a public API request on behalf of another member.
type Substitute struct {
	Address      string // of its public API
	HasAllBlocks bool   // see HasBlocksOf
}

// OfferedFeatures is a set of optional services of nodeos.
type OfferedFeatures uint16

// The features. Their values are part of the gossip format.
const (
	OffersTransactions OfferedFeatures = 1 << iota
	OffersReadOnlyTransactions
	OffersTransactionRetry
	OffersTransactionStatus
	OffersAccountQueries
	OffersTraces
	OffersTraceHistory
	OffersStateHistory
	OffersFinalityHistory
	OffersDirectAPI // nodeos serves the chain API on a port or socket that is not the manager's
)

var featureNames = []string{
	"a way to send transactions", "read-only transactions", "transaction retry", "transaction status queries",
	"account queries", "the trace API", "state history of traces", "state history of tables",
	"state history of finality data", "a chain API served directly by nodeos",
}

const (
	// apiFeatures are useless without an HTTP API.
	apiFeatures = OffersTransactions | OffersReadOnlyTransactions | OffersTransactionRetry | OffersTransactionStatus | OffersAccountQueries
	// historyFeatures are the features that FirstHistory applies to.
	historyFeatures = OffersTraces | OffersTraceHistory | OffersStateHistory | OffersFinalityHistory
)

// defaultOffer is assumed for a member that reports no Offer. Its block range is unknown (see HasBlocksOf).
var defaultOffer = Offer{Port: 1, Features: OffersTransactions | OffersReadOnlyTransactions}

// secondBlock is used to recognize complete logs: on a node that started from genesis, they begin at block 1 or 2.
const secondBlock = 2

// Missing names the first service in o that other lacks, or returns "" if other has them all.
func (o *Offer) Missing(other *Offer) string {
	if o == nil {
		return ""
	}
	if other == nil {
		other = &defaultOffer
	}
	wanted := o.Features
	if o.Port == 0 && wanted&OffersDirectAPI == 0 {
		wanted &^= apiFeatures
	}
	if other.Port != 0 { // behind a load balancer, a public API can replace a direct one
		wanted &^= OffersDirectAPI
	}
	switch {
	case o.Port != 0 && other.Port == 0:
		return "a public API"
	case o.ReadMode != other.ReadMode:
		return "read-mode = " + o.readMode()
	case wanted&^other.Features != 0:
		return (wanted &^ other.Features).first()
	case o.Port != 0 && !other.hasPaths(o.Paths):
		return "all of its public_api.paths"
	}
	return o.missingBlocks(other)
}

func (o *Offer) missingBlocks(other *Offer) string {
	switch {
	case other.Retains != 0 && (o.Retains == 0 || o.Retains > other.Retains):
		return "a block log that is kept at least as long"
	case o.Retains == 0 && lacksArchive(o.FirstBlock, other.FirstBlock):
		return fmt.Sprintf("the blocks from %d on", o.FirstBlock)
	case o.KeepsHistory() && lacksArchive(o.FirstHistory, other.FirstHistory):
		return fmt.Sprintf("the history from block %d on", o.FirstHistory)
	}
	return ""
}

// KeepsHistory reports whether the offer includes state history or traces.
func (o *Offer) KeepsHistory() bool { return o.Features&historyFeatures != 0 }

// lacksArchive takes the first blocks of two logs, and reports whether own's log goes back to genesis while other's is
// known not to. A later first block is no guarantee to clients: it only reflects when the node was set up.
func lacksArchive(own, other uint32) bool {
	return own != 0 && own <= secondBlock && other > secondBlock
}

// HasBlocksOf reports whether o is known to have every block that other has. If not, o may answer "unknown block"
// where other would not. The exact block at which traces begin is never known.
func (o *Offer) HasBlocksOf(other *Offer) bool {
	if o == nil || other == nil || other.Features&OffersTraces != 0 {
		return false
	}
	return o.FirstBlock != 0 && o.FirstBlock <= max(other.FirstBlock, 1)
}

// Answers reports whether o serves path the same way as the Offer "like", even if it lacks unrelated features.
func (o *Offer) Answers(path string, like *Offer) bool {
	if o == nil {
		o = &defaultOffer
	}
	wanted := Offer{Port: like.Port, ReadMode: like.ReadMode, Features: like.Features & featuresOf(path)}
	if hash := HashPaths([]string{path}); like.hasPaths(hash) {
		wanted.Paths = hash
	}
	wanted.Retains = o.Retains // blocks are checked by HasBlocksOf
	return wanted.Missing(o) == ""
}

// featuresOf returns the features that the answer for a path depends on.
func featuresOf(path string) OfferedFeatures {
	switch name := strings.TrimPrefix(path, "/v1/chain/"); {
	case strings.HasPrefix(path, "/v1/trace_api/"):
		return OffersTraces
	case name == "get_accounts_by_authorizers":
		return OffersAccountQueries
	case name == "get_transaction_status":
		return OffersTransactionStatus
	case name == "send_read_only_transaction":
		return OffersReadOnlyTransactions
	case strings.HasPrefix(name, "push_"), strings.HasPrefix(name, "send_"):
		return OffersTransactions | OffersTransactionRetry
	}
	return 0
}

func (o *Offer) readMode() string {
	if o.ReadMode == "" {
		return "head"
	}
	return o.ReadMode
}

func (f OfferedFeatures) first() string {
	for i, name := range featureNames {
		if f&(1<<i) != 0 {
			return name
		}
	}
	return "a feature of a newer release"
}

// hashSize is the number of bytes per path in Offer.Paths.
const hashSize = 3

// HashPaths returns the value of Offer.Paths.
func HashPaths(paths []string) (hashes []byte) {
	for _, path := range slices.Compact(slices.Sorted(slices.Values(paths))) {
		sum := sha256.Sum256([]byte(path))
		hashes = append(hashes, sum[:hashSize]...)
	}
	return hashes
}

func (o *Offer) hasPaths(hashes []byte) bool {
	own := slices.Collect(slices.Chunk(o.Paths, hashSize))
	for hash := range slices.Chunk(hashes, hashSize) {
		if !slices.ContainsFunc(own, func(h []byte) bool { return slices.Equal(h, hash) }) {
			return false
		}
	}
	return true
}
