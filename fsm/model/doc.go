// Package model holds an explicit-state model of the slot lease and its signing gates. It contains only tests.
//
// The lease is the real fsm.State.Apply; the gate is a small abstraction of node/gate's checks, records, closing and
// memory loss. The environment is hostile: proposals are lost, duplicated, delayed and reordered; any member
// proposes grants from a stale state, as a deposed leader may; members apply the log late and freeze for any length of
// time; managers crash and lose their memory; the signer answers late, after the gate gave up, closed or died; a
// signing request may be waiting for a lease extension during any of this, and nodeos may abandon it; a leader's
// answers arrive early, late or unsolicited. There is no clock.
//
// The invariant: no slot is signed twice. Each of the rules S1 to S4, S6, S11, S12 and S16 of docs/design/lease.md can
// be switched off, and the tests show that the invariant fails without any one of them. Read world_test.go first, then
// explore_test.go.
//
// fence_test.go is a second model, of the two raft groups that can exist after a recovery. adopt_test.go is a third, of
// a gate that takes over the log of a running nodeos.
package model
