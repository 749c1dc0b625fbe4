// Package nodedata is the only code for backups that moves, replaces or deletes a node's data: its blocks, state,
// state history and chain snapshots, and whatever was set aside. Callers decide when that happens, and stop the node
// first. This package makes it crash-safe, and never deletes the only copy of anything.
//
// A "swap" is a journaled replacement of the node's data. It is "settled" once it is committed or rolled back. Numbered
// facts, such as "fact 18", are in docs/design/nodeos.md.
//
// Paths only locates and reads files; Mover changes them. Read swap.go first.
package nodedata
