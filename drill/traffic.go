package drill

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/node"
	"roundtable/node/k1"
	"roundtable/node/tx"
)

// On an idle chain two nodes that produce in the same slot make the same block, since signatures are deterministic, and nothing shows
// that both did. So a chain of real nodes has a steady flow of transactions; the stand-in makes its own.

const (
	trafficEvery = time.Second / 15
	trafficLife  = time.Minute // a transaction is valid for so long
)

// traffic sends transactions until it is stopped.
type traffic struct {
	stop     context.CancelFunc
	done     sync.WaitGroup
	accepted atomic.Int64
	stopped  bool
}

// openTraffic starts the flow, once.
func (s *Sandbox) openTraffic() {
	if s.simulated() || s.traffic != nil && !s.traffic.stopped {
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	every, life := trafficEvery, trafficLife
	if s.opts.FullBlocks {
		every, life = fullEvery, fullLife
	}
	t := &traffic{stop: cancel}
	s.traffic = t
	t.done.Go(func() {
		tick := time.NewTicker(every)
		defer tick.Stop()
		ends := slices.DeleteFunc(s.ends(), func(m *Member) bool { return m.isReader() || m.witness })
		for n := uint64(0); ; n++ {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			to := ends[n%uint64(len(ends))]
			t.done.Go(func() { // one node that hangs must not hold up the others
				ctx, cancel := context.WithTimeout(ctx, time.Second)
				defer cancel()
				if s.pushFor(ctx, life, s.genesisKey(), to, nothing(n)) == nil {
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

// nothing is an action that does nothing: its account has no contract. The number makes each transaction another one.
func nothing(n uint64) tx.Action {
	var p tx.Packer
	p.Uint64(n)
	data, _ := p.Bytes()
	return tx.Action{Account: "eosio.null", Name: "nonce", Auth: systemAuth, Data: data}
}

// push signs a transaction with the genesis' key and gives it to a node. nil: the node accepted it, which does not mean that a block has it.
func (s *Sandbox) push(ctx context.Context, to *Member, actions ...tx.Action) error {
	return s.pushBy(ctx, s.genesisKey(), to, actions...)
}

func (s *Sandbox) pushBy(ctx context.Context, key *k1.PrivateKey, to *Member, actions ...tx.Action) error {
	return s.pushFor(ctx, trafficLife, key, to, actions...)
}

// pushFor pushes a transaction that is valid for so long.
func (s *Sandbox) pushFor(ctx context.Context, life time.Duration, key *k1.PrivateKey, to *Member, actions ...tx.Action) error {
	var info node.Info
	if err := s.get(ctx, to.NodeHTTP()+"/v1/chain/get_info", &info); err != nil {
		return err
	}
	signed, err := tx.Sign(info, life, key, actions...)
	if err != nil {
		return err
	}
	body, err := json.Marshal(map[string]any{"return_failure_trace": false, "transaction": signed})
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	return s.post(ctx, to.NodeHTTP()+"/v1/chain/send_transaction2", string(body), new(any))
}
