// Package nodeupdate selects the nodeos version and the configuration of this member's node, and changes both at the
// controllers' request.
//
// Read updater.go first; configuration.go defines a configuration, and watch.go detects its changes.
package nodeupdate
