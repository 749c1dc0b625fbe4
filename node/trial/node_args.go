package trial

import (
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/node"
)

// unsafeOptions are the real node's arguments that no temporary node gets, besides those for which
// node.MayBeManaged or NamesResource is true.
var unsafeOptions = []string{
	// Folders, sockets and peers. They are listed so that an ambiguous abbreviation is recognized too.
	"blocks-dir", "blocks-retained-dir", "blocks-archive-dir", "state-dir", "snapshots-dir", "finalizers-dir",
	"protocol-features-dir", "state-history-dir", "state-history-retained-dir", "state-history-archive-dir", "trace-dir",
	"state-history-endpoint", "state-history-unix-socket-path", "p2p-listen-endpoint", "p2p-peer-address",
	"p2p-auto-bp-peer", "p2p-bp-gossip-endpoint",
	// What belongs to the real chain or the real node.
	"checkpoint", "trace-rpc-abi", "peer-private-key", "enable-stale-production",
	// The real state's size, which would be allocated in full.
	"chain-state-db-size-mb", "chain-state-db-guard-size-mb",
	// What replaces or deletes data, writes a file, or ends the run.
	"snapshot", "genesis-json", "genesis-timestamp", "replay-blockchain", "hard-replay-blockchain", "delete-all-blocks",
	"delete-state-history", "truncate-at-block", "terminate-at-block", "print-genesis-json", "print-build-info",
	"extract-genesis-json", "extract-build-info",
}

// servicePrefixes begin the options that only Spec.KeepsServices keeps. A plugin would listen on its default port,
// and in heap or locked mode even an empty chain takes as much memory as its state may grow to.
var servicePrefixes = []string{
	"plugin", "p2p-", "peer-", "allowed-connection", "http-", "prometheus-", "state-history-", "trace-", "deep-mind",
	"blocks-", "block-log-", "database-map-mode",
}

// temporaryArgs returns the real node's arguments that a temporary node may have.
func temporaryArgs(args []string, keepsServices bool) []string {
	return nodeargs.Parse(args).Without(func(o nodeargs.Option) bool {
		return isUnsafeOption(o) || (!keepsServices && isServiceOption(o))
	}).Args()
}

func isUnsafeOption(o nodeargs.Option) bool {
	return o.IsShort() || node.MayBeManaged(o) || o.MayBe(unsafeOptions...) || NamesResource(o.Name)
}

// isServiceOption also matches a part of a prefix, since nodeos accepts abbreviations.
func isServiceOption(o nodeargs.Option) bool {
	return o.Name != "" && slices.ContainsFunc(servicePrefixes, func(prefix string) bool {
		return strings.HasPrefix(o.Name, prefix) || strings.HasPrefix(prefix, o.Name)
	})
}

// NamesResource reports whether an option names a folder, socket, port or peer. It matches on the name's suffix, so
// that it also covers other nodeos builds.
func NamesResource(option string) bool {
	endings := []string{"-dir", "-path", "-address", "-endpoint", "-peer"}
	return slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(option, ending) })
}
