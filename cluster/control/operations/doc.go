// Package operations implements all operations except handoffs: restarts, upgrades and rollouts, which handle one
// member at a time (rolling); backup operations (tasks); and plans for recurring backups.
//
// The leader plans each operation (leader.go): planRolling and planTask decide the next step from the state and the
// members' reports. The members assigned to a step perform it (step_runner.go) and report their progress. Each step is
// an entry in the log, so any member can take over as leader.
//
// Start with rolling.go. Whatever the reports say, no node is stopped while it holds the lease. Both the state machine
// (fsm) and the member itself (stopBlockedReason in step_runner.go) enforce this.
package operations
