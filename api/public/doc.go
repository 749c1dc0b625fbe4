// Package public is a reverse proxy for the safe subset of nodeos' HTTP API: chain reads and transactions.
//
// Only allow-listed paths pass (paths.go). The local node answers them while it is ready (gate.go); otherwise a
// member that can stand in for it does (relay.go). Only a request's path and body reach the node. The package does not
// depend on the cluster or the configuration; package manager wires them in. Read server.go first, then response.go.
package public
