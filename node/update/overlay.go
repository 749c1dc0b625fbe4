package update

import (
	"errors"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/fsm"
	"roundtable/node"
)

// OverlayCheck returns a check that rejects a cluster overlay from which no node's config.ini could be built, or that
// sets options which roundtable overrides. If sendsTransactions is set, as in a cluster with [finalizer], it also
// rejects an overlay that turns off api-accept-transactions. Its error is a *fsm.Refusal and contains no private key.
// The check needs no node, so it also works on a witness.
func OverlayCheck(sendsTransactions bool) func(lines string) error {
	generic := genericProducer()
	generic.SendsTransactions = sendsTransactions
	return func(lines string) error { return checkOverlay(lines, generic) }
}

// CheckRelayOverlay is the check of OverlayCheck for a cluster without a producer.
func CheckRelayOverlay(lines string) error { return checkOverlay(lines, genericRelay()) }

// genericRelay and genericProducer return placeholder settings for any such member.
func genericRelay() node.Settings {
	return node.Settings{HTTP: "127.0.0.1:1", P2P: "127.0.0.1:1", AgentName: "-"}
}

func genericProducer() node.Settings {
	s := genericRelay()
	s.Producers = []string{"-"}
	s.Keys = []string{"-"}
	s.Socket = "/gate.sock"
	return s
}

func checkOverlay(lines string, generic node.Settings) error {
	refuse := func(message, hint string) error {
		return &fsm.Refusal{Rule: fsm.ErrConfig.Rule, Message: "the overlay: " + message, Hint: hint}
	}
	if err := nodeargs.CheckINI(lines); err != nil {
		return refuse(err.Error(), "")
	}
	b, err := configuration{Overlay: lines}.build(generic, version{})
	all, _ := node.ParseINI(lines) // build has already rejected invalid lines
	var c *node.ConfigError
	switch {
	case errors.As(err, &c):
		return refuse(c.Key+": "+c.Text, c.Hint)
	case err != nil:
		return refuse(reason(err), "")
	case slices.ContainsFunc(all, func(s node.Setting) bool { return s.Key == "finalizers-dir" }):
		return refuse("finalizers-dir would make every node lose the record of its votes", "without it a node may vote against itself; to move one node's record, stop the node, move the folder, and set it in that node's own node.config_template")
	case len(b.Replaced) > 0:
		return refuse(b.Replaced[0]+" is set by the managers", "each manager takes it from its config.toml or from the cluster's settings: roundtable config get")
	}
	return nil
}
