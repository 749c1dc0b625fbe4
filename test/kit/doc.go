// Package kit has the helpers that tests of any package may use: files (files.go), waits for a condition (poll.go),
// loopback addresses (loopback.go), seeds (seed.go), samples of cases (sample.go), and the programs that tests need
// (tools.go). Stand-ins for other systems are in test/fakes.
package kit
