// Package child is the reader's process in a cluster: it follows deep mind, archives and serves the blocks, fills gaps
// from other readers, and reports to its manager.
//
// The parts fail separately. A line that cannot be understood stops only the reading, and a port in use only the
// serving. Start with run.go.
package child
