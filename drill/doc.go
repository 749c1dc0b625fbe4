// Package drill runs a cluster of real processes on this machine, applies operations and faults to it, and has an
// independent checker count the slots that were missed or signed twice. Start with scenario.go.
//
//   - The sandbox (sandbox.go) listens only on loopback. Its members are connected through proxies in the drill's own
//     process (wire.go) or, with root, through network namespaces and a bridge on which the kernel drops packets
//     (bridge.go, namespace.go).
//   - The checker (internal/checker) reads the nodes' ledgers and final chains. It shares no code with the product, not
//     even the slot arithmetic.
//   - The verdict (verdict.go) compares the missed slots with limits that depend only on the drill's options
//     (limits.go). Package stall measures the machine's stalls, which excuse the slots that they overlap.
//   - A soak (soak.go) compares the adaptive and the fixed lease on a busy machine.
package drill
