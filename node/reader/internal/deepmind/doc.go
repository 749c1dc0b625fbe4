// Package deepmind turns the lines that nodeos prints in deep-mind mode into encoded blocks.
//
// A block is a START_BLOCK line, then for each transaction its operations and an APPLIED_TRANSACTION line, then an
// ACCEPTED_BLOCK line. Another START_BLOCK, a SWITCH_FORK or a restart of nodeos discards the open block with its ABI
// changes. Leap 3 to 5 and Spring 1 are supported.
//
// Lines are encoded directly to protobuf's wire format in reused buffers, so a block costs about one allocation.
//
// A payload depends only on the chain and on whether nodeos keeps contract console output. It does not depend on
// timing, restarts, earlier forks or cache state: every reader writes the same bytes.
package deepmind
