// Package drill runs a cluster of real processes on this machine, applies operations and faults to it, and has an
// independent checker count the slots that were missed or signed twice. Start with scenario.go.
//
// Files are grouped by prefix:
//
//   - scenario: what each drill does.
//   - fault: the failures that scenarios inject.
//   - run: repeating a scenario, on Roundtable or on a baseline such as keepalived.
//   - sandbox: the cluster, which listens only on loopback.
//   - chain: the test chain.
//   - network: proxies in the drill's own process or, with root, namespaces in which the kernel drops packets.
//   - verdict: checking missed slots against limits that depend only on the drill's options.
//   - report: the results as text, JSON and HTML.
//
// The checker (internal/checker) reads each node's ledger (its log of signed blocks) and final chain. It shares no code
// with the product, not even the slot arithmetic. Package stall measures the machine's stalls; slots missed during one
// are excused.
//
// Tags such as [L12] name the rules in docs/design/lease.md.
package drill
