package api

import (
	"roundtable/api/status"
	"roundtable/chain"
	"roundtable/internal/metrics"
	"roundtable/node/gate"
)

// Local is the current state of this manager's node and gate.
type Local struct {
	Node *LocalNode    // nil for a witness
	Gate *gate.Metrics // nil for a witness, a reader, or a node that is kept from signing only by pausing it

	TemplateLists []string // see wire.ClusterConfig
}

// LocalNode is the state of the node. Counts are since this manager started.
type LocalNode struct {
	State    string // one of NodeStates
	Head     chain.Block
	LIB      uint32
	Peers    int
	Paused   bool
	Starts   uint64
	Restarts uint64            // starts after an unexpected exit
	Lines    map[string]uint64 // log lines by level
	Unknown  uint64            // lines in no known format
	Dropped  uint64            // lines not copied to the manager's log
	DB       status.LocalDB    // zero if unknown
	Disks    []LocalDisk

	SnapshotAge float64 // age in seconds of the newest local chain snapshot; 0 if unknown
}

// LocalDisk is a disk that holds node data. Sizes are in bytes. Left is the space that nodeos can use before it stops.
type LocalDisk struct {
	Dir        string
	Size, Left uint64
}

// NodeStates lists the values of LocalNode.State.
var NodeStates = []string{"stopped", "starting", "running", "stopping", "backoff", "failed"}

func (n *LocalNode) collect(v *status.Snapshot, out metrics.Writer) {
	running := n.State == "running"
	out.Flag(metricNodeUp, running)
	for _, s := range NodeStates {
		out.Flag(metricNodeState, s == n.State, s)
	}
	if n.Head.Num > 0 { // omitted while unknown
		out.Value(metricNodeHead, float64(n.Head.Num))
		out.Value(metricNodeLIB, float64(n.LIB))
		out.Value(metricNodeLag, float64(v.Lag(n.Head)))
		out.Value(metricHeadNumber, float64(n.Head.Num))
		out.Value(metricHeadDrift, headAgeSeconds(v.Now, n.Head))
	}
	if running {
		out.Value(metricNodePeers, float64(n.Peers))
		out.Value(metricLegacyPeers, float64(n.Peers))
		out.Flag(metricNodePaused, n.Paused)
	}
	out.Count(metricNodeStarts, n.Starts)
	out.Count(metricNodeRestarts, n.Restarts)
	out.Counts(metricLogLines, n.Lines)
	out.Count(metricLogUnknown, n.Unknown)
	out.Count(metricLogDropped, n.Dropped)

	out.Flag(metricProducing, running && !n.Paused)
	if n.DB.Size > 0 {
		collectDB(n.DB, out)
	}
	if n.SnapshotAge > 0 {
		out.Value(metricSnapshotAge, n.SnapshotAge)
	}
	for _, d := range n.Disks {
		out.Value(metricNodeDisk, float64(d.Size), d.Dir, "size")
		out.Value(metricNodeDisk, float64(d.Left), d.Dir, "left")
	}
}

func collectDB(d status.LocalDB, out metrics.Writer) {
	out.Value(metricDBSize, float64(d.Size), "size")
	out.Value(metricDBSize, float64(d.Used), "used")
	out.Value(metricDBSize, float64(d.Free), "free")
	out.Value(metricDBSize, float64(d.Reclaimable), "reclaimable")
}

func collectGate(g *gate.Metrics, v *status.Snapshot, out metrics.Writer) {
	out.Flag(metricGateOpen, g.Open)
	out.Flag(metricGateSealed, g.Sealed != "" || v.Peers[v.Self].Report.Sealed != "")
	out.Count(metricSignatures, g.Signatures)
	out.Counts(metricRefused, g.Refused)
	out.Count(metricMismatches, g.Mismatches)
	out.Histogram(metricSignSeconds, g.SignSeconds)
	out.Histogram(metricWaitSeconds, g.WaitSeconds)
}
