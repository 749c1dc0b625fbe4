// Package operations implements all operations except handoffs: restarts, upgrades and rollouts, which handle one
// member at a time (rolling); backup operations (tasks); and plans for recurring backups.
//
// The leader plans each operation (leader.go): planRolling and planTask decide the next step from the state and the
// members' reports. The members assigned to a step perform it (step_runner.go) and report their progress. Each step is
// an entry in the log, so any member can take over as leader.
//
// Start with rolling.go. Whatever the reports say, no node is stopped while it holds the lease. Both the state machine
// (fsm) and the member itself (stopBlockedReason in step_runner.go) enforce this.
//
// A part is one member's share of a step. A standstill is the halt of one node, for a stop, a backup or a snapshot. A
// member offers a configuration that is on its disk but not yet in use. A trial is the time after a change in which a
// crash is blamed on that change.
package operations
