package config

import (
	"slices"
	"time"
)

// relayStopDelay is the default of manager.stop_delay in a cluster without a producer: a few checks of a load balancer.
const relayStopDelay = 5 * time.Second

// checkNoProducer keeps whatever could sign for a producer off a host that faces the public.
func (c *Config) checkNoProducer(found *problems) {
	const reason = "a cluster without a producer signs nothing"
	if len(c.Cluster.Producers) > 0 {
		found.add(c, "cluster.producers", "take it out, and give the producers a cluster of their own", reason)
	}
	if c.Cluster.AwaitTakeover {
		found.add(c, "cluster.await_takeover", "take it out", reason)
	}
	for _, section := range []string{"signer", "finalizer", "last_resort"} {
		if c.set[section] {
			found.add(c, section, "take the ["+section+"] section out, and delete its key from this host", reason)
		}
	}
	if slices.ContainsFunc(c.Node.Args, secondSigner) {
		found.add(c, "node.args", "take the signature-provider out", reason)
	}
}
