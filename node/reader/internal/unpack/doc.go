// Package unpack converts the structures that nodeos prints into fields of sf.antelope.type.v1 messages. It contains
// the conversions that need no state: blocks, transactions, exceptions, and the JSON of resource limits, permissions
// and protocol features.
//
// Everything goes straight from the input to a Writer, and the common cases allocate nothing. No input is
// trusted: time and memory are proportional to input size. After an error, the Writer holds an unfinished message that
// the caller must discard.
//
// Anything that differs between two nodes executing the same block is omitted, so that they write the same bytes.
package unpack
