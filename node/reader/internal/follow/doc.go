// Package follow reads the deep-mind output that nodeos appends to a rotated file, and resumes after a crash without
// losing a block.
//
// The folder contains numbered log files called pieces, a symlink to the newest piece, and a checkpoint. nodeos writes
// through the symlink. The manager rotates to a new piece when the current one gets too large, and each time before
// starting nodeos. As a result, only the last line of a piece can be torn, and the ABI dump that nodeos prints when it
// starts is always at the beginning of a piece. After lines are lost, reading resumes at such a piece.
//
// Start with folder.go, then follower.go.
package follow
