package cluster

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
)

// TestAppendRepeatedAfterSnapshot: the response to the first entries after a snapshot is lost, so the leader sends them again.
func TestAppendRepeatedAfterSnapshot(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	listen := func() *raft.NetworkTransport {
		network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
		check(err)
		t.Cleanup(func() { network.CloseStreams(); check(network.Close()) })
		return network
	}
	leader, network := &transport{NetworkTransport: listen(), stored: map[raft.ServerID]position{}}, listen()
	conf, store := raft.DefaultConfig(), raft.NewInmemStore()
	conf.LocalID, conf.LogOutput = "m2", io.Discard
	follower, err := raft.NewRaft(conf, newMachine(100, func(err error) { t.Error(err) }), store, store, raft.NewInmemSnapshotStore(), network)
	check(err)
	defer func() { check(follower.Shutdown().Error()) }()

	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("m1"), Addr: []byte(leader.LocalAddr())}
	state, err := fsm.New().Marshal()
	check(err)
	check(leader.InstallSnapshot("m2", network.LocalAddr(), &raft.InstallSnapshotRequest{
		RPCHeader: header, SnapshotVersion: raft.SnapshotVersionMax, Term: 3, LastLogIndex: 10, LastLogTerm: 1,
		Configuration: raft.EncodeConfiguration(raft.Configuration{}), Size: int64(len(state)),
	}, &raft.InstallSnapshotResponse{}, bytes.NewReader(state)))

	for _, step := range []struct {
		name       string
		term, last uint64 // of the entries after the snapshot
		accepted   bool
		stored     uint64
	}{
		{"first", 2, 11, true, 11},
		{"repeated", 2, 11, true, 11},
		{"repeated with newer entries", 2, 14, true, 14},
		{"entries of another term are no repeat", 3, 15, false, 14},
	} {
		req := &raft.AppendEntriesRequest{RPCHeader: header, Term: 3, PrevLogEntry: 10, PrevLogTerm: 1}
		for index := uint64(11); index <= step.last; index++ {
			req.Entries = append(req.Entries, &raft.Log{Index: index, Term: step.term, Type: raft.LogNoop})
		}
		var resp raft.AppendEntriesResponse
		check(leader.AppendEntries("m2", network.LocalAddr(), req, &resp))
		if resp.Success != step.accepted || follower.LastIndex() != step.stored {
			t.Errorf("%s: accepted %v, last index %d; want %v, %d", step.name, resp.Success, follower.LastIndex(), step.accepted, step.stored)
		}
	}
}
