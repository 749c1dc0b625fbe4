// Package runner backs up, restores and replaces the data of this member's node: backup operations, the bootstrap
// of a new node, local chain snapshots, and recovery from a state that nodeos cannot load.
//
// Runner (runner.go) only wires up three components and delegates to them:
//
//   - backups (backup.go) performs the steps of backup operations, and makes local chain snapshots.
//   - starter (starter.go) starts the node from the source that startplan.Choose picks, given the facts in survey.go.
//   - nodedata.Mover is the only code that moves, replaces or deletes the node's data. The other two call it.
//
// The first two share the repository client (repositories.go) and the free-space checks (space.go).
//
// A "survey" is what the node's files and the catalog show at one moment. A "rescue" rebuilds a state from a local chain
// snapshot. Numbered facts, such as "fact 26", are in docs/design/nodeos.md.
package runner
