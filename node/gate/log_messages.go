package gate

// Production depends on the wording of some of nodeos' log messages. The gate and the node package's log parser read
// them, and trial.CheckProgram looks for them.

// Message prefixes.
const (
	LogStarting     = "Starting block "
	LogTimer        = "Produce block timer for "
	LogReturned     = "Producing Block #"
	LogAborting     = "Aborting block"
	LogProduced     = "Produced block "
	LogReceived     = "Received block "
	LogNotProducing = "Not producing block because "
	LogForkSwitch   = "switching forks from "
	LogNotApplied   = "Block not applied to head " // only in Leap
)
