// Package manager assembles a manager: its node, gate, raft member, controllers and API. It opens them in order and closes them in reverse
// order through a stack of named parts.
//
// It owns their lifecycle and the adapters between packages that must not depend on each other; it makes no decisions
// itself. Start with manager.go; to add a feature, add an entry in feature.go.
//
// Tags such as L7 and [S9] name the rules in docs/design/lease.md.
package manager
