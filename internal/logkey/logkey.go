// Package logkey defines the keys of the managers' log. Like metric names, they are a stable interface: operators'
// searches and alerts depend on them. docs/reference/log.md lists them, along with the state change messages.
//
// It is a leaf package with only constants.
package logkey

// Keys on every line.
const (
	Member = "member" // the member that writes the log
	Part   = "part"   // its component: control, cluster, gossip, raft, gate, node, nodeos, api
)

// Keys on lines that record history events.
const (
	Event   = "event"   // its kind, such as lease.granted
	Index   = "index"   // index of its log entry
	By      = "by"      // the member that proposed it
	Subject = "subject" // usually a member
	Text    = "text"    // human-readable
	Actor   = "actor"   // the person or token behind a request
)

// Keys on lines about one object.
const (
	Err    = "err"
	Reason = "reason"
	Peer   = "peer" // another member
	Epoch  = "epoch"
	Leader = "leader"
	Term   = "term"
)
