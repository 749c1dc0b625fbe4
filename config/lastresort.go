package config

import (
	"net/url"
	"regexp"
	"slices"
	"strings"

	"roundtable/chain"
	"roundtable/chain/authority"
)

// LastResort unregisters the producer when the chain shows that it has stopped producing. This needs neither a quorum
// nor a node, so a witness can do it. Roundtable never re-registers the producer.
type LastResort struct {
	// send unregprod after this many rounds in a row without a block from your producer; 0: off
	MissedRounds int `toml:"missed_rounds" change:"manager" shared:"last_resort"`
	// URLs of trusted chain APIs outside the cluster; list several
	APIs []string `toml:"apis" change:"manager" secret:"all" shared:"last_resort,loose"`
	// the chain's ID; an API that serves another chain is ignored
	ChainID string `toml:"chain_id" change:"manager" shared:"last_resort"`
	// PRODUCER@PERMISSION; the permission must be linked to eosio::unregprod and nothing else
	Permission string `toml:"permission" change:"manager" shared:"last_resort,loose"`
	// file with that permission's private key, mode 0600
	KeyFile string `toml:"key_file" change:"manager" secret:"file" shared:"last_resort,loose"`
}

// Limits of the last resort. A single missed round may just be a failover.
const (
	minMissedRounds   = 2
	maxMissedRounds   = 100
	maxLastResortAPIs = 8
)

var chainIDPattern = regexp.MustCompile(`^[0-9a-f]{64}$`)

// checkLastResort does not open the key file, because a problem with that file only raises an alert and does not
// prevent startup.
func (c *Config) checkLastResort(found *problems) {
	l := c.LastResort
	if l.MissedRounds == 0 {
		return
	}
	if l.MissedRounds < minMissedRounds || l.MissedRounds > maxMissedRounds {
		found.add(c, "last_resort.missed_rounds", "a round of 21 producers takes 126 seconds",
			"must be %d to %d, or 0 for off", minMissedRounds, maxMissedRounds)
	}
	if !chainIDPattern.MatchString(l.ChainID) {
		found.add(c, "last_resort.chain_id", "`cleos get info` shows it", "must be 64 hex digits in lower case")
	}
	if l.KeyFile == "" {
		found.add(c, "last_resort.key_file", "set it to a file containing the permission's private key", "is required")
	}
	c.checkLastResortPermission(found)
	c.checkAPIs(found, "last_resort.apis", l.APIs)
}

func (c *Config) checkLastResortPermission(found *problems) {
	const key = "last_resort.permission"
	producer, permission, _ := strings.Cut(c.LastResort.Permission, "@")
	switch {
	case !chain.IsValidName(producer) || !chain.IsValidName(permission):
		found.add(c, key, "for example: myproducer@unregprod", "must be PRODUCER@PERMISSION")
	case authority.ControlsAccount(permission):
		found.add(c, key, "create a permission with its own key, and link it to eosio::unregprod",
			"must not be owner or active")
	case len(c.Cluster.Producers) > 0 && !slices.Contains(c.Cluster.Producers, producer):
		found.add(c, key, "a cluster unregisters only its own producer", "%s is not in cluster.producers", producer)
	}
}

// checkAPIs checks a list of chain APIs. It never quotes a URL, which may contain a password.
func (c *Config) checkAPIs(found *problems, key string, apis []string) {
	const example = `for example: ["https://api.example.com", "https://api.example.org"]`
	if len(apis) == 0 || len(apis) > maxLastResortAPIs {
		found.add(c, key, example, "must have 1 to %d URLs", maxLastResortAPIs)
	}
	for i, api := range apis {
		switch u, err := url.Parse(api); {
		case err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Hostname() == "":
			found.add(c, key, example, "entry %d is not an https:// URL", i+1)
		case u.User != nil || strings.ContainsAny(api, "?#"):
			found.add(c, key, "these URLs appear in logs and alerts", "entry %d has a user, a query or a fragment", i+1)
		case u.Scheme == "http" && !isPrivateHost(u.Hostname()):
			found.add(c, key, "use https://", "entry %d uses http://, so anybody on the network path could fake missed rounds", i+1)
		}
	}
}
