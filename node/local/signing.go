package local

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/cluster/health"
	"roundtable/node/nodeapi"
)

const (
	maxReportedKeys = 5 // a keosd wallet may hold hundreds
	keyIDLength     = 8
	// refusalTTL is how long the gate's last refusal is reported. It matches the duration of the missed-slots alert.
	refusalTTL = time.Hour
)

// signingKeys tracks a member's block signing keys. A key must be in three places: the signer, nodeos'
// signature-provider options, and the chain.
type signingKeys struct {
	file     *keyFile                       // nil for an external signer
	provided atomic.Pointer[[]string]       // the keys that nodeos was last started with; nil before that
	report   atomic.Pointer[health.Signing] // nil before the first check

	mu    sync.Mutex
	added []string // keys added to the signer since this process started, oldest first
}

// Provide records the keys for which the next nodeos process has a signature-provider.
func (n *Node) Provide(keys []string) { n.signing.provided.Store(&keys) }

// AddedKeys returns the public keys added to the signer since this process started, including any since removed.
func (n *Node) AddedKeys() []string {
	n.signing.mu.Lock()
	defer n.signing.mu.Unlock()
	return slices.Clone(n.signing.added)
}

// NeedsRestartToSign reports whether the active schedule requires a key that the signer has, but nodeos was not started
// with.
func (n *Node) NeedsRestartToSign() bool {
	v, _ := n.Monitor.View()
	keys := n.keySet()
	return v.Healthy && slices.ContainsFunc(n.ownProducers(v.Schedule), func(p nodeapi.Producer) bool {
		return p.SignableWith(keys.held) && !p.SignableWith(keys.usable())
	})
}

func (n *Node) ownProducers(s nodeapi.Schedule) (list []nodeapi.Producer) {
	for _, p := range s.Producers {
		if slices.Contains(n.cfg.Node.Producers, p.Name) {
			list = append(list, p)
		}
	}
	return list
}

// cannotSignReason returns why this member could not sign a block of the schedule, or "".
func (n *Node) cannotSignReason(s nodeapi.Schedule) string {
	if problem := n.Gate.LogProblem(); problem != "" {
		return "the gate cannot read its nodeos' log: " + problem
	}
	if v, _ := n.Monitor.View(); v.Syncing { // its schedule is outdated
		return ""
	}
	keys := n.keySet()
	for _, p := range n.ownProducers(s) {
		if why := keys.cannotSignReason(p); why != "" {
			return why
		}
	}
	return ""
}

// BlockKeys returns the public keys that the signer holds.
func (n *Node) BlockKeys() []string { return slices.Clone(n.keySet().held) }

// keySet is a snapshot of a member's public keys.
type keySet struct {
	held     []string // held by the signer
	retained []string // held, although they were removed from the key file
	provided []string // configured in nodeos
}

func (n *Node) keySet() keySet {
	s := keySet{held: n.keys}
	if f := n.signing.file; f != nil {
		ring := f.ring.Load()
		s.held = ring.held
		s.retained = ring.retained
	} else if keys, remote := n.RemoteKeys(); remote {
		s.held = keys
	}
	s.provided = s.held
	if keys := n.signing.provided.Load(); keys != nil {
		s.provided = *keys
	}
	return s
}

// usable returns the keys that both the signer and nodeos have.
func (s keySet) usable() []string {
	return slices.DeleteFunc(slices.Clone(s.held), func(key string) bool { return !slices.Contains(s.provided, key) })
}

// cannotSignReason returns why the keys cannot sign a valid block for the producer, or "".
func (s keySet) cannotSignReason(p nodeapi.Producer) string {
	switch {
	case p.SignableWith(s.usable()):
	case p.SignableWith(s.held):
		return "its nodeos needs a restart to use the key that the chain has for " + p.Name
	case len(p.Among(s.held)) == 0:
		return "its signer holds no key that the chain has for " + p.Name
	default:
		return "its signer holds too few of the keys that the chain has for " + p.Name
	}
	// nodeos requests a signature from every key in the authority that it has a provider for, and drops the block if
	// any request is refused.
	for _, key := range p.Among(s.provided) {
		if !slices.Contains(s.held, key) {
			return fmt.Sprintf("its signer has lost the key %s, which the chain has for %s", key, p.Name)
		}
	}
	return ""
}

func (s keySet) state(key string) health.KeyState {
	switch {
	case !slices.Contains(s.held, key):
		return health.KeyMissing
	case slices.Contains(s.retained, key):
		return health.KeyRetained
	case slices.Contains(s.provided, key):
		return health.KeyReady
	}
	return health.KeyLoaded
}

// describe compares the keys with those that the chain expects. If they do not all fit in a report, unused keys are
// omitted. Of those, recently added keys are the last to go, since an operator may be waiting for them.
func (s keySet) describe(expected chainKeys, added []string) health.Signing {
	r := health.Signing{Known: expected.known, Unregistered: expected.unregistered}
	for _, w := range expected.authorities {
		if s.cannotSignReason(w.Producer) != "" {
			r.Unmet |= w.stage
		}
	}
	added = slices.DeleteFunc(slices.Clone(added), func(key string) bool { return !slices.Contains(s.held, key) })
	slices.Reverse(added)
	for _, key := range slices.Concat(expected.keys(), s.retained, added, s.held) {
		switch {
		case slices.ContainsFunc(r.Keys, func(k health.SigningKey) bool { return k.Public == key }):
		case len(r.Keys) == maxReportedKeys:
			r.More = true
		default:
			id := strings.TrimPrefix(key, "EOS")[:keyIDLength]
			r.Keys = append(r.Keys,
				health.SigningKey{Public: key, ID: id, State: s.state(key), Wanted: expected.stages(key)})
		}
	}
	return r
}

// followKeys tracks the key file and the keys that the chain expects, until ctx ends.
func (n *Node) followKeys(ctx context.Context) {
	f := n.signing.file
	var expected chainKeys
	var queriedAt time.Time
	everySecond(ctx, func() {
		queried := false
		query := func() {
			if !queried {
				expected = n.queryChainKeys(ctx, expected)
				queriedAt = time.Now()
				queried = true
			}
		}
		if f != nil {
			f.reload(func(key string) bool {
				query() // drop a key only if the chain was queried after the file was read
				return expected.mustKeep(key, n.now())
			})
		}
		if !expected.known || time.Since(queriedAt) >= chainPollInterval {
			query()
		}
		n.publishKeys(expected)
	})
	if f != nil { // the file may have been edited just before a restart
		f.reload(anyKey)
	}
}

func (n *Node) publishKeys(expected chainKeys) {
	s, keys := &n.signing, n.keySet()
	s.mu.Lock()
	for _, key := range keys.held {
		if !slices.Contains(n.keys, key) && !slices.Contains(s.added, key) {
			s.added = append(s.added, key)
		}
	}
	s.mu.Unlock()
	r := keys.describe(expected, n.AddedKeys())
	if v, _ := n.Monitor.View(); !v.Running { // a key is ready only once nodeos has started with it
		for i, k := range r.Keys {
			if k.State == health.KeyReady {
				r.Keys[i].State = health.KeyLoaded
			}
		}
	}
	if s.file != nil {
		r.Problem = s.file.ring.Load().problem
	}
	s.report.Store(&r)
}

func (n *Node) signingReport() (r health.Signing) {
	if last := n.signing.report.Load(); last != nil {
		r = *last
	}
	if last := n.Gate.LastRefusal(); n.now().Sub(last.At) < refusalTTL {
		r.Refusal = health.Refusal{Reason: last.Reason, Detail: last.Detail, At: last.At.UnixMilli()}
	}
	return r
}
