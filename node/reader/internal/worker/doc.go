// Package worker is the reader's process in a cluster: it tails the deep-mind output, archives and serves the blocks,
// fills gaps from other readers, and reports to its manager.
//
// The components fail independently: an unparsable line stops only reading, and a port conflict stops only serving.
// Start with run.go.
package worker
