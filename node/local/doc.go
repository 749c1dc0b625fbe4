// Package local runs this member's nodeos behind its signing gate and gives the controllers access to both. It also
// decides when a new member is ready for the first time (first_start.go).
//
// Other packages decide what the node runs: node/update (version and configuration) and backup/runner (data). Both hold
// Node.Changing while they stop, change and start the node.
//
// Tags such as [L4] name the rules in docs/design/lease.md, and "fact 44" is in docs/design/nodeos.md.
package local
