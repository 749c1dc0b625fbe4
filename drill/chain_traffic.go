package drill

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/chain/k1"
	"roundtable/node/nodeapi"
)

// On an idle chain, two nodes that produce in the same slot make identical blocks, since signatures are deterministic,
// so double signing would go unnoticed. A chain of real nodes therefore gets a steady flow of transactions; the
// stand-in generates its own.

const (
	trafficInterval = time.Second / 15
	trafficExpiry   = time.Minute
)

// traffic sends transactions until it is stopped.
type traffic struct {
	stop     context.CancelFunc
	done     sync.WaitGroup
	accepted atomic.Int64
	stopped  bool
}

// openTraffic starts the traffic unless it is running.
func (s *Sandbox) openTraffic() {
	if s.simulated() || (s.traffic != nil && !s.traffic.stopped) {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	every := trafficInterval
	lifetime := trafficExpiry
	if s.opts.FullBlocks {
		every = fullBlockTxInterval
		lifetime = fullBlockTxExpiry
	}
	t := &traffic{stop: cancel}
	s.traffic = t
	t.done.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		targets := slices.DeleteFunc(s.endpoints(), func(m *Member) bool { return m.isReader() || m.witness })
		for n := uint64(0); ; n++ {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			to := targets[n%uint64(len(targets))]
			t.done.Go(func() { // a hung node must not hold up the others
				ctx, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				if s.pushWithExpiry(ctx, lifetime, s.genesisKey(), to, nonceAction(n)) == nil {
					t.accepted.Add(1)
				}
			})
		}
	})
}

func (s *Sandbox) closeTraffic() {
	if s.traffic != nil {
		s.traffic.stop()
		s.traffic.done.Wait()
		s.traffic.stopped = true
	}
}

// nonceAction returns an action that does nothing, because its account has no contract. n makes the transaction unique.
func nonceAction(n uint64) nodeapi.Action {
	var p nodeapi.Packer
	p.Uint64(n)
	data, _ := p.Bytes()
	return nodeapi.Action{Account: "eosio.null", Name: "nonce", Auth: systemAuth, Data: data}
}

// push signs a transaction with the genesis key and sends it to a node. Success means that the node accepted it, not
// that it is in a block.
func (s *Sandbox) push(ctx context.Context, to *Member, actions ...nodeapi.Action) error {
	return s.pushWithKey(ctx, s.genesisKey(), to, actions...)
}

func (s *Sandbox) pushWithKey(ctx context.Context, key *k1.PrivateKey, to *Member, actions ...nodeapi.Action) error {
	return s.pushWithExpiry(ctx, trafficExpiry, key, to, actions...)
}

func (s *Sandbox) pushWithExpiry(ctx context.Context, lifetime time.Duration, key *k1.PrivateKey, to *Member,
	actions ...nodeapi.Action) error {
	var info nodeapi.Info
	if err := s.get(ctx, to.NodeHTTP()+"/v1/chain/get_info", &info); err != nil {
		return err
	}
	signed, err := nodeapi.Sign(info, lifetime, key, actions...)
	if err != nil {
		return err
	}
	body, err := json.Marshal(map[string]any{"return_failure_trace": false, "transaction": signed})
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return s.post(ctx, to.NodeHTTP()+"/v1/chain/send_transaction2", string(body), new(any))
}
