// Package relays tests clusters without a producer, and clusters with one node, with real processes.
package relays
