// Package logline names the nodeos log messages that production depends on. The gate and the node package's log parser
// read them, and node.CheckProgram looks for them.
package logline

// Message prefixes.
const (
	Starting     = "Starting block "
	Timer        = "Produce block timer for "
	Returned     = "Producing Block #"
	Aborting     = "Aborting block"
	Produced     = "Produced block "
	Received     = "Received block "
	NotProducing = "Not producing block because "
	ForkSwitch   = "switching forks from "
	NotApplied   = "Block not applied to head " // only in Leap
)
