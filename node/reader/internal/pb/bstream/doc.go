// Package bstream has the types of sf.bstream.v1. ../generate.sh generates them.
package bstream
