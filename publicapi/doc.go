// Package publicapi gives the public the harmless part of nodeos' HTTP API: reads of the chain and transactions to send.
//
// Only paths of a fixed list pass (paths.go), and only while the local node is synced (gate.go); a fit member answers instead of a node that
// is not (relay.go). Nothing that a client writes reaches the node but the body. The package knows neither the cluster nor the
// configuration: manager connects them. Read server.go first, then answer.go. client.go, plain.go, direct.go and socket.go are the fast path for reads.
package publicapi
