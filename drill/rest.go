package drill

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/node/k1"
)

// maxProducers is what a schedule takes.
const maxProducers = 21

// rest is the rest of the chain: one node that signs for all producers but ours, and votes with the keys of all finalizers but ours. It is
// on the wire as a member is, and no manager's business. Its ledger has another name, so that it is not counted as ours.
type rest struct {
	*Member
	names      []string
	key        *k1.PrivateKey // of its producers, and of a real chain's genesis
	finalizers []finalizer    // of a real chain
	activation *k1.PrivateKey // of the permission to make another finalizer key of our producer active
}

// otherNames are those of the chain's other producers.
var otherNames = [maxProducers - 1]string{
	"alder", "aspen", "beech", "birch", "cedar", "elm", "fir", "hazel", "larch", "laurel", "linden", "maple", "oak", "pine", "poplar", "rowan", "spruce", "sycamore", "walnut", "willow",
}

// leastVoters is how many finalizers the rest has at least: enough for finality without ours.
const leastVoters = 2

// layRest prepares the rest where the chain has more producers than ours, or instant finality.
func (s *Sandbox) layRest() error {
	n := max(1, s.opts.Producers)
	if n == 1 && !s.opts.Savanna {
		return nil
	}
	if n > maxProducers {
		return fmt.Errorf("drill: %d producers: there can be up to %d", n, maxProducers)
	}
	key, err := k1.Generate(rand.Reader)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	activation, err := k1.Generate(rand.Reader)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	if err := os.WriteFile(s.activationFile(), []byte(activation.Export()+"\n"), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	r := &rest{Member: &Member{ID: "rest", Home: filepath.Join(s.Dir, "rest")}, key: key, activation: activation}
	for i := range max(n-1, leastVoters) {
		name := otherNames[i]
		if i < n-1 {
			r.names = append(r.names, name)
		}
		vote, err := newFinalizerKey(rand.Reader)
		if err != nil {
			return err
		}
		r.finalizers = append(r.finalizers, finalizer{name, vote})
	}
	if err := takePorts(&r.http, &r.p2p); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(r.Home, "config"), 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	s.rest = r
	return nil
}

// activationFile has the key of the permission to change our active finalizer key.
func (s *Sandbox) activationFile() string { return filepath.Join(s.Dir, "finalizer.key") }

// Rest is the node that has all producers but ours, as an end of the wire to cut members off from; nil without one.
func (s *Sandbox) Rest() *Member {
	if s.rest == nil {
		return nil
	}
	return s.rest.Member
}

// Schedule is the chain's: its producers in order, twelve slots each.
func (s *Sandbox) Schedule() []string {
	var list []string
	if s.rest != nil {
		list = slices.Clone(s.rest.names)
	}
	list = slices.Insert(list, s.place, s.Producer)
	if s.opts.Contracts != "" {
		slices.Sort(list) // as the system contract does
	}
	return list
}

// keys lists the producers whose key is not the genesis'.
func (r *rest) keys() []string {
	var args []string
	for _, name := range r.names {
		args = append(args, "--sim-keys", name+"="+r.key.Public().String())
	}
	return args
}

// StartRest starts the rest of the chain before any member.
func (s *Sandbox) StartRest() error { return s.openRest() }

// openRest starts it, once, and lets it make the chain what it is to be.
func (s *Sandbox) openRest() error {
	r := s.rest
	if r == nil || r.Running() {
		return nil
	}
	if err := os.WriteFile(filepath.Join(r.Home, "config", "config.ini"), []byte(r.config(s)), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	args := slices.Concat(r.nodeArgs(s), s.fullArgs(), // it must leave transactions for our window
		[]string{"--config-dir", filepath.Join(r.Home, "config"), "--data-dir", filepath.Join(r.Home, "data")})
	first := r.process == nil
	if err := r.start(s.opts.Nodeos, args, "node.log", nil); err != nil || s.simulated() || !first {
		return err
	}
	return s.bootstrap(context.Background())
}

// config is its config.ini.
func (r *rest) config(s *Sandbox) string {
	var b strings.Builder
	set := func(name, value string) { fmt.Fprintf(&b, "%s = %s\n", name, value) }
	set("http-server-address", r.httpBind())
	set("p2p-listen-endpoint", r.p2pBind())
	set("agent-name", r.ID)
	set("enable-stale-production", "true")
	set("signature-provider", r.key.Public().String()+"=KEY:"+r.key.Export())
	for _, name := range r.names {
		set("producer-name", name)
	}
	if !s.simulated() {
		set("producer-name", systemAccount) // alone until the producers are set
		set("verbose-http-errors", "true")
	}
	if s.opts.Savanna {
		set("production-pause-vote-timeout-ms", "0") // it goes on while no member is there to vote
		for _, f := range r.finalizers {
			b.WriteString(f.key.provider() + "\n")
		}
	}
	for _, peer := range r.peerAddresses(s) {
		set("p2p-peer-address", peer)
	}
	for _, plugin := range []string{"chain_api", "producer", "producer_api", "net", "net_api"} {
		set("plugin", "eosio::"+plugin+"_plugin")
	}
	return b.String()
}

// closeRest ends it.
func (s *Sandbox) closeRest(ctx context.Context) error {
	if s.rest == nil || s.rest.process == nil {
		return nil
	}
	return errors.Join(s.Thaw(s.rest.Member, Both), s.rest.process.stop(ctx))
}

// ends are all that the wire connects.
func (s *Sandbox) ends() []*Member {
	all := s.Managers()
	if s.outside != nil && !slices.Contains(all, s.outside.Member) {
		all = append(all, s.outside.Member)
	}
	if s.rest != nil {
		all = append(all, s.rest.Member)
	}
	return all
}
