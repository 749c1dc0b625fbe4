// Package control keeps production on one member: the lease, failover, handoff, and how the local node and its signing
// gate follow the lease.
//
// Read docs/design/lease.md first. Files are grouped by prefix:
//
//   - lease: who may sign. Start here.
//   - production: how the gate and the node follow the lease.
//   - handoff: planned moves of the lease.
//   - member: each member's record, report and fitness.
//   - chain: what the chain shows, such as rounds and missed slots.
//   - finalizer: votes, and the active BLS key.
//   - history: incidents and their log lines.
//   - controller: the loop and the interfaces that all of them share.
//
// Each concern is a controller (controller_loop.go). Controllers are level-triggered: each one reads the whole state,
// compares it with what it observes, acts idempotently, and runs again on every change and on a timer. So it recovers
// from a missed wake-up, a restart or a new leader. Pure plan* functions make the decisions. Applying an entry has no
// side effects.
//
// The package does not import raft, the node or the gate; it uses the interfaces in controller_interfaces.go. Restarts,
// upgrades and backups are in package operations.
//
// Tags such as [S1] and [L7] are defined in docs/design/lease.md, and facts such as "fact 12" in docs/design/nodeos.md.
// The holder is the member that has the lease. A member is fit if it may get the lease (member_fitness.go).
package control
