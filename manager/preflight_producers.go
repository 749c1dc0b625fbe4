package manager

import (
	"fmt"
	"slices"
	"strings"

	"roundtable/config"
	"roundtable/fsm"
)

// checkProducers refuses accounts with which a member would sign for none of the cluster's. Any other difference is
// allowed, because the members' files change before the cluster's list does.
func checkProducers(c *config.Config, stored fsm.Cluster) error {
	own := c.Node.Producers
	if !c.MaySign() || len(stored.Producers) == 0 || slices.ContainsFunc(own, stored.Ours) {
		return nil
	}
	key := "cluster.producers"
	if !slices.Equal(own, c.Cluster.Producers) {
		key = "node.producers"
	}
	both := strings.Join(slices.Concat(stored.Producers, own), ",")
	return &config.Problem{
		File: c.File(), Key: key, Value: fmt.Sprintf("%q", own),
		Message: fmt.Sprintf("the cluster signs for %s, so this member could not produce", strings.Join(stored.Producers, ", ")),
		Hint: "correct the name; to replace an account, first list the old and the new one on every member, reload, " +
			"and run: roundtable config set producers=" + both,
	}
}
