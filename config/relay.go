package config

import (
	"slices"
	"time"
)

// Defaults in a cluster without a producer.
const (
	relayStopDelay = 5 * time.Second // long enough for a few load balancer checks
	relayTimeout   = time.Minute     // longer than most clients and load balancers wait
	// relayRetryTimeout covers a transaction's lifetime plus the time to finality (three minutes before Savanna).
	relayRetryTimeout = 15 * time.Minute
)

func (c *Config) fillRelay() {
	if !c.set["manager.stop_delay"] {
		c.Manager.StopDelay = Duration(relayStopDelay)
	}
	if !c.set["manager.agent_check_role"] {
		c.Manager.AgentCheckRole = "ready"
	}
	if !c.set["public_api.timeout"] {
		c.PublicAPI.Timeout = Duration(relayTimeout)
	}
}

// StopDelayIsSet reports whether an operator has set manager.stop_delay. It is always true in a producer's cluster.
func (c *Config) StopDelayIsSet() bool { return !c.Cluster.NoProducer || c.set["manager.stop_delay"] }

// RetryTimeout returns the public API's time limit for a transaction that nodeos may hold until it is irreversible.
func (c *Config) RetryTimeout() time.Duration {
	if c.Cluster.NoProducer && !c.set["public_api.timeout"] {
		return relayRetryTimeout
	}
	return c.PublicAPI.Timeout.D()
}

// checkNoProducer keeps signing settings off a public-facing host.
func (c *Config) checkNoProducer(found *problems) {
	const reason = "a cluster without a producer signs nothing"
	if len(c.Cluster.Producers) > 0 {
		found.add(c, "cluster.producers", "remove it, and give the producers a cluster of their own", reason)
	}
	if c.Cluster.AwaitTakeover {
		found.add(c, "cluster.await_takeover", "remove it", reason)
	}
	for _, section := range []string{"signer", "finalizer", "last_resort"} {
		if c.set[section] {
			found.add(c, section, "remove the ["+section+"] section, and delete its key from this host", reason)
		}
	}
	if slices.ContainsFunc(c.Node.Args, setsBlockSigner) {
		found.add(c, "node.args", "remove the signature-provider", reason)
	}
}
