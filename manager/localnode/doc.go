// Package localnode runs this member's nodeos behind its signing gate and gives the controllers access to both.
//
// Other packages decide what the node runs: nodeupdate (version and configuration) and nodebackup (data). Both hold
// Node.Changing while they stop, change and start the node.
package localnode
