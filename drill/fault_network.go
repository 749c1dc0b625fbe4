package drill

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	minFaultLength = 500 * time.Millisecond
	maxFaultLength = 20 * time.Second
)

func needProxies(o *Options) { o.Wire = true }

// needOthersNode enables the proxies and adds a node outside the cluster.
func needOthersNode(o *Options) {
	o.Wire = true
	o.needsOthers = true
}

var (
	partition = fault{name: "partition", minLength: minFaultLength, maxLength: maxFaultLength, needs: needProxies,
		randomize: fixedFault(func(d *drill, _ context.Context, m *Member) error {
			return d.cutOff(m, true, true)
		}, (*drill).healAll)}
	splitBrain = fault{name: "split brain", minLength: minFaultLength, maxLength: maxFaultLength, needs: needOthersNode,
		randomize: fixedFault(func(d *drill, _ context.Context, m *Member) error {
			return d.cutLinks(m, d.voters(), true, true, false)
		}, (*drill).healAll)}
	p2pCut = fault{name: "p2p cut", minLength: minFaultLength, maxLength: maxFaultLength, needs: needProxies,
		randomize: fixedFault(func(d *drill, _ context.Context, m *Member) error {
			return d.cutLinks(m, d.endpoints(), true, true, true)
		}, (*drill).healAll)}
	oneWayPartition = fault{name: "partition one way", minLength: minFaultLength, maxLength: maxFaultLength,
		needs: needProxies, randomize: randomOneWayPartition}
	packetLoss = fault{name: "packet loss", minLength: minFaultLength, maxLength: maxFaultLength, needs: needProxies,
		randomize: randomPacketLoss}
)

func randomOneWayPartition(r *rand.Rand) injectedFault {
	out := r.IntN(2) == 0
	detail := "nothing gets in"
	if out {
		detail = "nothing gets out"
	}
	return injectedFault{
		detail: detail,
		inject: func(d *drill, _ context.Context, m *Member) error { return d.cutOff(m, out, !out) },
		undo:   (*drill).healAll,
	}
}

func randomPacketLoss(r *rand.Rand) injectedFault {
	loss, latency := 0.05+0.25*r.Float64(), time.Duration(r.IntN(80))*time.Millisecond
	return injectedFault{
		detail: fmt.Sprintf("%.0f %%, %s everywhere", 100*loss, latency),
		inject: func(d *drill, _ context.Context, _ *Member) error {
			return errors.Join(d.SetLoss(loss), d.setLatencyIfSupported(latency))
		},
		undo: func(d *drill, _ context.Context, _ *Member) error {
			return errors.Join(d.SetLoss(0), d.setLatencyIfSupported(d.opts.Latency))
		},
	}
}

// cutOff cuts a member's links to the other members and to the rest of the chain: outgoing, incoming, or both.
func (d *drill) cutOff(m *Member, out, in bool) error {
	return d.cutLinks(m, d.endpoints(), out, in, false)
}

// cutLinks cuts the links between m and others atomically: all traffic, or only p2p.
func (d *drill) cutLinks(m *Member, others []*Member, out, in, p2p bool) error {
	return d.change(func(cuts map[link]bool) {
		for _, o := range others {
			if o == m {
				continue
			}
			if out {
				cuts[link{m, o, p2p}] = true
			}
			if in {
				cuts[link{o, m, p2p}] = true
			}
		}
	})
}

// setLatencyIfSupported sets the latency. If the kernel cannot delay packets, the fault causes only packet loss.
func (d *drill) setLatencyIfSupported(latency time.Duration) error {
	if err := d.SetLatency(latency); !errors.Is(err, errNoDelay) {
		return err
	}
	return nil
}

func (d *drill) healAll(_ context.Context, _ *Member) error { return d.Heal() }
