// Package cluster manages the raft group and its members. It opens the log, proposes commands (forwarding them once to
// the leader), publishes the applied state, runs callbacks while this member leads, finds the other managers by gossip,
// carries their health reports, and keeps raft's configuration in line with the live members.
//
// It makes no decisions about the lease, production or operations (package control does) and starts no process. It is
// the only package that imports hashicorp/raft. All state machine rules are in package fsm.
//
// Files are grouped by prefix:
//
//   - cluster: opening and closing, configuration, metrics and logging. Start here.
//   - propose: the path of a command, and other requests between members.
//   - raft: the transport and stores under hashicorp/raft, and checks that its disk and log advance.
//   - election: who leads, and how that changes.
//   - membership: who votes.
//   - group: founding a group, and recovering it.
//   - divergence: detecting and resolving raft logs that differ.
//   - gossip: discovery and health reports.
//   - stream: authenticated connections.
//
// Tags such as [S14] and [L15] are defined in docs/design/lease.md. A motion asks the voters to replace the leader. A
// rival is a member whose raft log has a different history.
package cluster
