// Package fsm is the replicated state of a Roundtable cluster and the rules by which it changes.
//
// It holds what every member must agree on: the members, the slot lease, the production round, the running operations and
// the bounded history. It is pure: no clock, no I/O, no goroutine, no randomness; a test enforces this. The proposer of an
// entry sets its time and ids.
//
// Read lease.go first: it holds the rules that guarantee that no slot is ever signed twice (docs/design/lease.md). Then
// read state.go (what is stored), command.go (how an entry is encoded and applied) and operation.go (the framework for
// long operations).
//
// "Since version N" in a comment gives the entry version that introduced a command or field (see EntryVersion).
// The tags [S1] and [L1] and their like are defined in docs/design/lease.md, and [J1] to [J8] in docs/design/jobs.md.
//
// An incarnation is one process of a member's manager, and an epoch is the number of a lease. A roll is an operation
// that changes the nodes in turn, and a task is one that works on backups. A firing is one run of a job or a plan.
package fsm
