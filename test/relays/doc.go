// Package relays tests clusters without a producer, clusters with one node, and the public API, with real processes.
package relays
