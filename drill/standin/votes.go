package standin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
)

// Finalizer votes (option sim-finalizers). A file shared by all nodes lists the keys that may vote, as lines "NAME
// PUB_BLS_..."; actfinkey (finkeys.go) replaces a key there. A node with a signature-provider for such a key votes for
// each block that it applies, even while paused. Votes travel over p2p, unsigned. The next producer puts the votes of
// two thirds of the finalizers into its block as a certificate, and only certificates make blocks irreversible. While
// the file is empty, the option does not affect irreversibility.

// vote is one finalizer's vote, as sent to peers.
type vote struct {
	Key  string `json:"key"`
	Num  uint32 `json:"num"`
	Slot uint32 `json:"slot"`
	ID   Hash   `json:"id"`
}

// certificate is carried by a block and certifies an earlier one. The block's id does not cover it.
type certificate struct {
	Num  uint32   `json:"num"`
	Slot uint32   `json:"slot"`
	ID   Hash     `json:"id"`
	Keys []string `json:"keys"` // who voted
}

type finalizerKey struct{ name, key string }

// finalizers holds the policy and the votes. Safe for concurrent use; nil if the chain has no finalizers.
type finalizers struct {
	file    string
	clock   clock
	own     []string      // this node's keys
	names   []string      // this node's producers
	timeout time.Duration // production-pause-vote-timeout-ms; 0: never pause

	mu              sync.Mutex
	lastRead        time.Time
	state           contractState
	policy          []finalizerKey
	votes           map[Hash]map[string]bool // for recent blocks, by voter key
	order           []Hash
	lastCertificate map[string]certificate // by key: the newest certificate that includes its vote

	ours, others voterGroup
}

func (n *Node) newFinalizers() *finalizers {
	file := n.opts.get("sim-finalizers")
	if file == "" || !n.chain.savanna {
		return nil
	}
	f := &finalizers{file: file, clock: n.clock, own: n.finalizerKeys(), names: n.producers, timeout: time.Duration(n.opts.num("production-pause-vote-timeout-ms")) * time.Millisecond,
		votes: map[Hash]map[string]bool{}, lastCertificate: map[string]certificate{}}
	return f
}

// active returns the policy, reading the file at most twice a second. The caller holds f.mu.
func (f *finalizers) active() []finalizerKey {
	if now := time.Now(); now.Sub(f.lastRead) > slotDuration {
		f.lastRead = now
		f.state = readContractState(f.file)
		f.policy = f.state.policy()
	}
	return f.policy
}

func (f *finalizers) nameOf(key string) string {
	for _, k := range f.active() {
		if k.key == key {
			return k.name
		}
	}
	return ""
}

// recordVote returns false for a duplicate or an unknown key.
func (f *finalizers) recordVote(v vote) bool {
	if f == nil {
		return false
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	name := f.nameOf(v.Key)
	if name == "" || f.votes[v.ID][v.Key] {
		return false
	}
	if f.votes[v.ID] == nil {
		f.votes[v.ID] = map[string]bool{}
		f.order = append(f.order, v.ID)
		if len(f.order) > 100 {
			delete(f.votes, f.order[0])
			f.order = f.order[1:]
		}
	}
	f.votes[v.ID][v.Key] = true
	f.groupOf(name).voted(f.clock.now())
	return true
}

// applied records a new head's certificate, and returns this node's votes for that head.
func (f *finalizers) applied(n *node) (mine []vote) {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	if c := n.block.Certificate; c != nil {
		f.promote(c.Num)
	}
	policy := f.active()
	now := f.clock.now()
	f.expectVotes(n, now)
	if c := n.block.Certificate; c != nil {
		for _, key := range c.Keys {
			f.lastCertificate[key] = *c
		}
	}
	f.mu.Unlock()
	if now.Sub(slotStart(n.block.Slot)) > 30*time.Second {
		return nil // still syncing
	}
	for _, k := range policy {
		if v := (vote{k.key, n.num, n.block.Slot, n.id}); slices.Contains(f.own, k.key) && f.recordVote(v) {
			mine = append(mine, v)
		}
	}
	return mine
}

// threshold is the number of votes a certificate needs: two thirds, as on the recorded chain. The caller holds f.mu.
func (f *finalizers) threshold() int {
	return cmp.Or(f.state.number("+threshold"), (2*len(f.policy)+2)/3)
}

// certify returns the certificate for a block on top of parent, or nil if nothing new can be certified.
func (f *finalizers) certify(parent *node) *certificate {
	if f == nil {
		return nil
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	policy := f.active()
	for n := parent; n != nil && n.num > parent.certified; n = n.parent {
		var keys []string
		for _, k := range policy {
			if f.votes[n.id][k.key] {
				keys = append(keys, k.key)
			}
		}
		if len(keys) >= f.threshold() {
			return &certificate{n.num, n.block.Slot, n.id, keys}
		}
	}
	return nil
}

func (n *Node) finalizerInfo([]byte) response {
	const none = `{"active_finalizer_policy":null,"pending_finalizer_policy":null,"last_tracked_votes":[]}`
	f := n.chain.finalizers
	if f == nil {
		return ok200(none)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	var members, votes []string
	policy := f.active()
	if len(policy) == 0 {
		return ok200(none)
	}
	for _, k := range policy {
		members = append(members, fmt.Sprintf(`{"description":%s,"weight":1,"public_key":%s}`, quoteJSON(k.name), quoteJSON(k.key)))
		if c, ok := f.lastCertificate[k.key]; ok {
			votes = append(votes, fmt.Sprintf(`{"description":%s,"public_key":%s,"is_vote_strong":true,"finalizer_policy_generation":1,"voted_for_block_id":"%s",`+
				`"voted_for_block_num":%d,"voted_for_block_timestamp":"%s"}`, quoteJSON(k.name), quoteJSON(k.key), c.ID, c.Num, slotTime(c.Slot)))
		}
	}
	return ok200(fmt.Sprintf(`{"active_finalizer_policy":{"generation":1,"threshold":%d,"finalizers":[%s]},"pending_finalizer_policy":null,"last_tracked_votes":[%s]}`,
		f.threshold(), strings.Join(members, ","), strings.Join(votes, ",")))
}
