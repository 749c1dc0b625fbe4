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

	"roundtable/chain/k1"
	"roundtable/node/finalizer"
)

// maxProducers is the maximum length of a schedule.
const maxProducers = 21

// otherProducers simulates the rest of the chain with one node that signs for all other producers, and votes with all
// other finalizer keys. It is behind the proxies like a member, but has no manager. Its ledger (the log of the blocks
// it signed) has a different file name, so that its blocks do not count as ours.
type otherProducers struct {
	*Member
	names         []string
	key           *k1.PrivateKey // its producers' key, and the genesis key of a real chain
	finalizers    []policyEntry  // the keys that it votes with
	activationKey *k1.PrivateKey // the key for our producer's activationPermission
}

var otherNames = [maxProducers - 1]string{
	"alder", "aspen", "beech", "birch", "cedar", "elm", "fir", "hazel", "larch", "laurel",
	"linden", "maple", "oak", "pine", "poplar", "rowan", "spruce", "sycamore", "walnut", "willow",
}

// minOtherFinalizers is enough finalizers for the chain to reach finality without ours.
const minOtherFinalizers = 2

// setUpOthers prepares the other producers' node if the chain has other producers or instant finality.
func (s *Sandbox) setUpOthers() error {
	n := max(1, s.opts.Producers)
	if n == 1 && !s.opts.Savanna {
		return nil
	}
	if n > maxProducers {
		return fmt.Errorf("drill: %d producers exceed the maximum of %d", n, maxProducers)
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
	r := &otherProducers{Member: &Member{ID: "rest", Home: filepath.Join(s.Dir, "rest")},
		key: key, activationKey: activation}
	for i := range max(n-1, minOtherFinalizers) {
		name := otherNames[i]
		if i < n-1 {
			r.names = append(r.names, name)
		}
		vote, err := finalizer.GenerateKey(rand.Reader)
		if err != nil {
			return err
		}
		r.finalizers = append(r.finalizers, policyEntry{name, vote})
	}
	if err := reservePorts(&r.http, &r.p2p); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(r.Home, "config"), 0o700); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	s.others = r
	return nil
}

// activationFile is the key file for the permission that changes our active finalizer key.
func (s *Sandbox) activationFile() string { return filepath.Join(s.Dir, "finalizer.key") }

// Rest returns the node of all other producers, as an endpoint that members can be cut off from; nil if there is none.
func (s *Sandbox) Rest() *Member {
	if s.others == nil {
		return nil
	}
	return s.others.Member
}

// Schedule returns the chain's producers in order. Each has twelve slots.
func (s *Sandbox) Schedule() []string {
	var list []string
	if s.others != nil {
		list = slices.Clone(s.others.names)
	}
	list = slices.Insert(list, s.schedulePosition, s.Producer)
	if s.opts.Contracts != "" {
		slices.Sort(list) // as the system contract does
	}
	return list
}

// keyArgs returns the stand-in's arguments for the producers that do not use the genesis key.
func (r *otherProducers) keyArgs() []string {
	var args []string
	for _, name := range r.names {
		args = append(args, "--sim-keys", name+"="+r.key.Public().String())
	}
	return args
}

// StartRest starts the other producers' node without starting a member.
func (s *Sandbox) StartRest() error { return s.openOthers() }

// openOthers starts the other producers' node unless it is running. With a real nodeos, the first start also
// bootstraps the chain.
func (s *Sandbox) openOthers() error {
	r := s.others
	if r == nil || r.Running() {
		return nil
	}
	if err := os.WriteFile(filepath.Join(r.Home, "config", "config.ini"), []byte(r.config(s)), 0o600); err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	args := slices.Concat(r.nodeArgs(s), s.fullBlockArgs(), // so that it leaves transactions for our window
		[]string{"--config-dir", filepath.Join(r.Home, "config"), "--data-dir", filepath.Join(r.Home, "data")})
	first := r.process == nil
	if err := r.start(s.opts.Nodeos, args, "node.log", nil); err != nil || s.simulated() || !first {
		return err
	}
	return s.bootstrap(context.Background())
}

// config returns the node's config.ini.
func (r *otherProducers) config(s *Sandbox) string {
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
		set("producer-name", systemAccount) // the only producer until the schedule is set
		set("verbose-http-errors", "true")
	}
	if s.opts.Savanna {
		set("production-pause-vote-timeout-ms", "0") // keep producing while no member votes
		for _, f := range r.finalizers {
			b.WriteString(f.key.Provider() + "\n")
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

func (s *Sandbox) closeOthers(ctx context.Context) error {
	if s.others == nil || s.others.process == nil {
		return nil
	}
	return errors.Join(s.Thaw(s.others.Member, Both), s.others.process.stop(ctx))
}

// endpoints returns every host on the sandbox's network.
func (s *Sandbox) endpoints() []*Member {
	all := s.Managers()
	if s.outside != nil && !slices.Contains(all, s.outside.Member) {
		all = append(all, s.outside.Member)
	}
	if s.others != nil {
		all = append(all, s.others.Member)
	}
	return all
}
