// Package gate is the only component that signs a node's blocks. It answers nodeos' KEOSD signature requests on a unix
// socket and issues a signature only for a slot that this manager's applied lease permits and that it has never signed
// before.
//
// It tracks the highest slot ever recorded, keeps closed epochs closed, and owns the socket and the read end of nodeos'
// stdout (the only trusted source of the slot, [S5]). It does not decide who may sign (the caller sets Permit), makes
// no raft proposals, and does not start or pause a node.
//
// The rules are in docs/design/lease.md; tags like [S1] and [L4] refer to them. Read gate.go first (permits, records,
// closing), then decide.go (the path of a request), wait.go, pipe.go, frame.go, stdout.go, line.go and leap.go (the
// source of the slot), serve.go and request.go (the socket).
//
// "Fact N" refers to docs/design/nodeos.md; the layout of nodeos' log lines is also in Spring's
// libraries/libfc/src/log/console_appender.cpp and plugins/producer_plugin/producer_plugin.cpp.
package gate
