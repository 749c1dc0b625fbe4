// Package reader turns nodeos' deep-mind output into blocks: files in the formats of the Firehose ecosystem, and a
// gRPC stream.
//
// In a cluster the reader is a child process of a manager, which starts it with [Subcommand], and rotates the file that
// nodeos writes with [Rotate]. Without a cluster, [Convert] reads a recording or a pipe.
//
// The internal packages do the work: follow reads the rotated file, deepmind and unpack decode its lines, archive
// stores the blocks and firehose serves them. Start with child, which connects them.
package reader
