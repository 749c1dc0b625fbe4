// Package reader turns nodeos' deep-mind output into blocks: files in the formats of the Firehose ecosystem, and a
// gRPC stream.
//
// In a cluster the reader is a child process of a manager. The manager starts it with [Subcommand], and uses [Rotate]
// to rotate nodeos' output file. Without a cluster, [Convert] reads a recording or a pipe.
//
// The internal packages do the work: follow reads the rotated file, deepmind and unpack decode its lines, archive
// stores the blocks and firehose serves them. Start with child, which connects them.
package reader
