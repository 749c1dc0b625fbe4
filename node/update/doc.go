// Package update selects the nodeos version and the configuration of this member's node, and changes both at the
// controllers' request.
//
// Read updater.go first; configuration.go defines a configuration, watch.go detects its changes, and ondisk.go
// judges them.
//
// The adopted configuration is the one that the node starts with. A different, valid one on disk is offered for a
// rollout. The overlay is the config.ini lines that the cluster adds to every member's template. "Fact 38" is in
// docs/design/nodeos.md.
package update
