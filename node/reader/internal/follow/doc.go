// Package follow reads the deep-mind output that nodeos appends to a rotated file, and resumes after a crash without
// losing a block.
//
// The folder has numbered files called pieces, a link to the newest one, which nodeos opens, and a checkpoint. The
// manager rotates by size and each time before starting nodeos. As a result, only the last line of a piece can be torn,
// and the ABI dump that nodeos prints when it starts is always at the beginning of a piece. After lines are lost,
// reading resumes at such a piece.
//
// Start with folder.go, then follower.go.
package follow
