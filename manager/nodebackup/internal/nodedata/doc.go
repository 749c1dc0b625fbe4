// Package nodedata holds the only code of nodebackup that moves, replaces or deletes a node's data: its blocks, state,
// state history and chain snapshots, and whatever was set aside. Callers decide when that happens, and stop the node
// first. This package makes it safe against crashes, and never deletes the only copy of anything.
//
// Paths only locates and reads files; Mover changes them. Read swap.go first.
package nodedata
