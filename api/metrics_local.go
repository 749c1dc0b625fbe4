package api

import (
	"roundtable/api/status"
	"roundtable/internal/metrics"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/nodelog"
)

// Local is the current state of this manager's node and gate.
type Local struct {
	Node *LocalNode    // nil for a witness
	Gate *gate.Metrics // nil for a witness, a reader, or a node that is kept from signing only by pausing it

	TemplateLists []string // see wire.ClusterConfig
}

// LocalNode is the state of the node. Counts are since this manager started.
type LocalNode struct {
	Process node.Status
	View    node.View
	Log     nodelog.Stats
	Disks   []LocalDisk

	SnapshotAge float64 // age in seconds of the newest local chain snapshot; 0 if unknown
}

// LocalDisk is a disk that holds node data. Sizes are in bytes. Left is the space that nodeos can use before it stops.
type LocalDisk struct {
	Dir        string
	Size, Left uint64
}

var nodeStates = []node.State{
	node.StateStopped, node.StateStarting, node.StateRunning, node.StateStopping, node.StateBackoff, node.StateFailed,
}

func (n *LocalNode) collect(v *status.Snapshot, out metrics.Writer) {
	running := n.Process.State == node.StateRunning
	paused := n.View.Paused || !n.View.PausedKnown
	out.Flag(metricNodeUp, running)
	for _, s := range nodeStates {
		out.Flag(metricNodeState, s == n.Process.State, string(s))
	}
	if n.View.Head.Num > 0 { // omitted while unknown
		out.Value(metricNodeHead, float64(n.View.Head.Num))
		out.Value(metricNodeLIB, float64(n.View.LIB))
		out.Value(metricNodeLag, float64(v.Lag(n.View.Head)))
		out.Value(metricHeadNumber, float64(n.View.Head.Num))
		out.Value(metricHeadDrift, headAgeSeconds(v.Now, n.View.Head))
	}
	if running {
		out.Value(metricNodePeers, float64(n.View.Peers))
		out.Value(metricLegacyPeers, float64(n.View.Peers))
		out.Flag(metricNodePaused, paused)
	}
	out.Count(metricNodeStarts, uint64(n.Process.Starts))
	out.Count(metricNodeRestarts, uint64(n.Process.Restarts))
	out.Counts(metricLogLines, n.Log.ByLevel)
	out.Count(metricLogUnknown, n.Log.Unknown)
	out.Count(metricLogDropped, n.Log.Dropped)

	out.Flag(metricProducing, running && !paused)
	if db := n.View.DB; db.Size > 0 {
		collectDB(status.LocalDB{Size: db.Size, Used: db.Used, Free: db.Free, Reclaimable: db.Reclaimable}, out)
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
