// Package clock deals with the machine's clocks. It detects jumps of the wall clock (jump.go), as every manager must,
// and reports whether the kernel considers it synchronized (synced.go).
//
// For sandboxes only, it provides a shifted wall clock (clock.go). The drill writes an offset and a rate to a small
// file, which the programs under test map into memory. A nil Clock is the machine's real clock.
//
// The tag [S9] is defined in docs/design/lease.md.
package clock
