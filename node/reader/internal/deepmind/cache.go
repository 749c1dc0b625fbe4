package deepmind

import (
	"container/list"
	"unique"

	"roundtable/chain/abi"
)

const (
	// maxABISize is the size of the largest ABI that is parsed. By default, nodeos rejects transactions of even half
	// that size.
	maxABISize = 2 << 20

	// The other limits apply to an ABI's weight: its raw size plus its memory use when parsed.
	cacheWeight = 64 << 20
	// blockWeight and transactionWeight limit how much ABI parsing a block may cause, regardless of the cache. Each
	// transaction adds to the budget, so that a hostile one cannot deprive later ones of their JSON.
	blockWeight       = 32 << 20
	transactionWeight = 512 << 10
)

// abiVersion is one version of an account's ABI, parsed on first use.
type abiVersion struct {
	raw    unique.Handle[string] // many accounts have the same ABI
	weight int                   // 0 until it has been parsed
	broken bool

	// asNodeos is the same ABI parsed by nodeos' rules, for data that Firehose's dialect cannot decode. It is created
	// on demand, with nodeosRules set and no asNodeos of its own.
	asNodeos    *abiVersion
	nodeosRules bool

	parsed *abi.ABI      // nil unless it is in the cache
	entry  *list.Element // nil unless it is in the cache
	round  uint64        // the last cache.round in which it was charged to the budget
}

// newContract returns nil for an empty or oversized ABI.
func newContract(raw []byte) *abiVersion {
	if len(raw) == 0 || len(raw) > maxABISize {
		return nil
	}
	return &abiVersion{raw: unique.Make(string(raw))}
}

func (k *abiVersion) nodeosDialect() *abiVersion {
	if k.asNodeos == nil {
		k.asNodeos = &abiVersion{raw: k.raw, nodeosRules: true}
	}
	return k.asNodeos
}

// cache is an LRU cache of parsed ABIs.
//
// Without a limit on parsing, a few bytes of actions could cause large ABIs to be parsed over and over. But the limit
// must not depend on the cache's contents, which differ between readers. So each block's budget is charged for every
// ABI it uses, cached or not. A charged ABI stays cached for one round: until the block ends, or the charged ABIs would
// overflow the cache.
type cache struct {
	recent      list.List // of *abiVersion, newest first
	weight      int
	credit      int64
	round       uint64
	roundWeight int // the weight of this round's ABIs
}

func (c *cache) startBlock() {
	c.credit = blockWeight
	c.startRound()
}

func (c *cache) startRound() {
	c.round++
	c.roundWeight = 0
}

// get returns the parsed ABI, or nil if it is missing, broken, or over the block's budget.
func (c *cache) get(k *abiVersion) *abi.ABI {
	if k == nil {
		return nil
	}
	if k.round == c.round {
		return k.parsed
	}
	parsed := k.parsed
	if k.weight == 0 {
		parsed = k.parse() // once per ABI, so the input size bounds this cost
	}
	if k.broken || int64(k.weight) > min(c.credit, blockWeight) {
		return nil
	}
	if parsed == nil {
		parsed = k.parse()
	}
	if c.roundWeight+k.weight > cacheWeight {
		c.startRound()
	}
	c.credit -= int64(k.weight)
	c.roundWeight += k.weight
	k.round = c.round
	c.keep(k, parsed)
	return parsed
}

func (c *cache) keep(k *abiVersion, parsed *abi.ABI) {
	if k.entry != nil {
		c.recent.MoveToFront(k.entry)
		return
	}
	k.parsed, k.entry = parsed, c.recent.PushFront(k)
	c.weight += k.weight
	c.shrinkTo(cacheWeight)
}

func (c *cache) shrinkTo(weight int) {
	for c.weight > weight {
		c.drop(c.recent.Back().Value.(*abiVersion))
	}
}

// drop evicts an ABI's parsed form. k may be nil.
func (c *cache) drop(k *abiVersion) {
	if k != nil && k.entry != nil {
		c.recent.Remove(k.entry)
		c.weight -= k.weight
		k.parsed = nil
		k.entry = nil
		k.round = 0
	}
}

func (k *abiVersion) parse() *abi.ABI {
	raw := k.raw.Value()
	parse := abi.ParseFirehose
	if k.nodeosRules {
		parse = abi.Parse
	}
	parsed, err := parse([]byte(raw))
	k.weight = len(raw)
	k.broken = err != nil
	if !k.broken {
		k.weight += parsed.Size()
	}
	return parsed
}
