// Package trial runs a temporary nodeos that shares no folder, port or key with the real one.
//
// Spec describes such a node, and starts it. Run shows that a chain starts from some data, ReadsState that one program
// loads another's state, and CheckProgram that a program works with the signing gate.
//
// "Fact N" in comments refers to docs/design/nodeos.md, and tags like [S13] to docs/design/lease.md.
package trial
