package cluster

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// A leader that missed an election first hears of it by a heartbeat. It must append nothing in its successor's term.
func TestALeaderDeposedByAHeartbeatAppendsNothing(t *testing.T) {
	own := &transport{
		check: newHistoryCheck(MemoryStores()), rivals: &rivals{},
		NetworkTransport: listenTCP(t), rpcs: make(chan raft.RPC), stop: t.Context().Done(), filling: func() bool { return false },
	}
	// With these timeouts only the test wakes raft's main loop.
	conf, store, snapshots := raft.DefaultConfig(), raft.NewInmemStore(), raft.NewInmemSnapshotStore()
	conf.LocalID, conf.LogOutput = "m1", io.Discard
	conf.HeartbeatTimeout, conf.ElectionTimeout, conf.LeaderLeaseTimeout = time.Hour, time.Hour, time.Hour
	alone := raft.Configuration{Servers: []raft.Server{{ID: "m1", Address: own.LocalAddr()}}}
	check(t, raft.BootstrapCluster(conf, store, store, snapshots, own, alone))
	node, err := raft.NewRaft(conf, &raft.MockFSM{}, store, store, snapshots, own)
	check(t, err)
	defer func() { check(t, node.Shutdown().Error()) }()
	own.node.Store(node)
	own.rpcs <- raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}},
		RespChan: make(chan raft.RPCResponse, 1)}
	<-node.LeaderCh()
	check(t, node.Barrier(0).Error())

	successor, last := listenTCP(t), node.LastIndex()
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("m2"), Addr: []byte(successor.LocalAddr())}
	heartbeat := &raft.AppendEntriesRequest{RPCHeader: header, Term: node.CurrentTerm() + 1}
	check(t, successor.AppendEntries("m1", own.LocalAddr(), heartbeat, &raft.AppendEntriesResponse{}))

	if err := node.Apply([]byte("x"), 0).Error(); !errors.Is(err, raft.ErrNotLeader) || node.LastIndex() != last {
		t.Errorf("the deposed leader's log grew from %d to %d: %v", last, node.LastIndex(), err)
	}
}
