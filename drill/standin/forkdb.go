package standin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// node is a block in the fork database, with the finality state of its branch.
type node struct {
	block  *Block
	id     Hash
	num    uint32
	parent *node  // nil for the root
	lib    uint32 // last irreversible block if this block is the head
	own    bool   // produced by this process

	certified uint32 // newest block certified on this branch

	effects effects // cumulative effects of the transactions up to this block

	lastProduced map[string]uint32 // producer -> its last block on this branch
	lastImplied  map[string]uint32 // producer -> the block that it last proposed as irreversible
}

// finality holds the rules that derive a branch's irreversible block.
type finality struct {
	names           []string
	savanna         bool
	useCertificates bool   // use certificates, instead of assuming that all finalizers vote
	lag             uint32 // with a single producer: minimum lag of the irreversible block, as if awaiting others' votes
}

// extend returns the node for block b on top of parent. In legacy consensus, a block is proposed as irreversible once
// 2/3+1 producers have built on it, and becomes irreversible once 2/3+1 producers have proposed it; a single producer
// makes its previous block irreversible. Under Savanna, head - 2 is irreversible, as if all finalizers voted.
func (f finality) extend(parent *node, b *Block) *node {
	n := &node{block: b, id: b.ID(), num: b.Num(), parent: parent, lib: parent.lib, effects: parent.effects.after(b)}
	if f.savanna && f.useCertificates {
		n.certified = parent.certified
		if c := b.Certificate; c != nil {
			n.certified = max(n.certified, c.Num)
		}
		n.lib = max(parent.lib, max(n.certified, 2)-1)
		return n
	}
	if f.savanna {
		n.lib = max(parent.lib, max(n.num, 3)-2)
		return n
	}
	if len(f.names) == 1 {
		n.lib = max(parent.lib, n.num-min(n.num-1, max(f.lag, 1)))
		return n
	}
	n.lastProduced = maps.Clone(parent.lastProduced)
	n.lastImplied = maps.Clone(parent.lastImplied)
	if n.lastProduced == nil {
		n.lastProduced = map[string]uint32{}
		n.lastImplied = map[string]uint32{}
	}
	n.lastProduced[b.Producer] = n.num
	quorum := len(f.names)*2/3 + 1
	n.lastImplied[b.Producer] = max(n.lastImplied[b.Producer], f.reached(n.lastProduced, quorum))
	n.lib = max(parent.lib, f.reached(n.lastImplied, quorum))
	return n
}

// reached returns the highest block number that at least quorum producers have reached.
func (f finality) reached(heights map[string]uint32, quorum int) uint32 {
	var all []uint32
	for _, name := range f.names {
		all = append(all, heights[name])
	}
	slices.Sort(all)
	return all[len(all)-quorum]
}

// Errors returned by add.
var (
	errDuplicate  = errors.New("duplicate block")
	errUnlinkable = errors.New("unlinkable block")
)

// forkDB holds the reversible blocks. Network threads add to it while the main thread is busy, as in nodeos; only the
// main thread moves the root. Safe for concurrent use.
type forkDB struct {
	rule finality

	mu    sync.Mutex
	root  *node
	nodes map[Hash]*node // without the root
	best  *node
}

func newForkDB(rule finality, root *node) *forkDB {
	root.parent = nil
	return &forkDB{rule: rule, root: root, nodes: map[Hash]*node{}, best: root}
}

// add inserts a block. It returns errDuplicate with the existing node, or errUnlinkable if the parent is missing.
func (f *forkDB) add(b *Block, own bool) (*node, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	id := b.ID()
	if n := f.findLocked(id); n != nil {
		return n, errDuplicate
	}
	parent := f.findLocked(b.Previous)
	if parent == nil {
		return nil, errUnlinkable
	}
	if b.Slot <= parent.block.Slot {
		return nil, fmt.Errorf("block %s is not later than its parent", id)
	}
	n := f.rule.extend(parent, b)
	n.own = own
	f.nodes[id] = n
	if better(n, f.best) {
		f.best = n
	}
	return n, nil
}

// better compares fork heads as nodeos does: higher irreversible block, then greater height, then smaller id.
func better(a, b *node) bool {
	if a.lib != b.lib {
		return a.lib > b.lib
	}
	if a.num != b.num {
		return a.num > b.num
	}
	return a.id.less(b.id)
}

func (f *forkDB) findLocked(id Hash) *node {
	if f.root.id == id {
		return f.root
	}
	return f.nodes[id]
}

func (f *forkDB) find(id Hash) *node {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.findLocked(id)
}

func (f *forkDB) heads() (best, root *node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.best, f.root
}

// branch returns the blocks after the root up to n, oldest first.
func (f *forkDB) branch(n *node) []*node {
	f.mu.Lock()
	defer f.mu.Unlock()
	var out []*node
	for ; n != nil && n != f.root && n.parent != nil; n = n.parent {
		out = append(out, n)
	}
	slices.Reverse(out)
	return out
}

// advance makes n the new root and drops whatever does not descend from it.
func (f *forkDB) advance(n *node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	keep := map[Hash]*node{}
	memo := map[*node]bool{n: true, f.root: false}
	var descends func(m *node) bool
	descends = func(m *node) bool {
		if m == nil {
			return false
		}
		if v, ok := memo[m]; ok {
			return v
		}
		memo[m] = descends(m.parent)
		return memo[m]
	}
	for id, m := range f.nodes {
		if m != n && descends(m) {
			keep[id] = m
		}
	}
	n.parent = nil
	f.root = n
	f.nodes = keep
	f.best = n
	for _, m := range keep {
		if better(m, f.best) {
			f.best = m
		}
	}
}

// ancestor returns n's ancestor at that height, or nil if that is below the root.
func (f *forkDB) ancestor(n *node, num uint32) *node {
	f.mu.Lock()
	defer f.mu.Unlock()
	for n != nil && n.num > num {
		n = n.parent
	}
	if n == nil || n.num != num {
		return nil
	}
	return n
}

func sortNodes(nodes []*node) {
	slices.SortFunc(nodes, func(a, b *node) int { return int(int64(a.num) - int64(b.num)) })
}
