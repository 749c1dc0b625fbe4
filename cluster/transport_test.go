package cluster

import (
	"bytes"
	"io"
	"net"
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
	leader, network := &transport{NetworkTransport: listen()}, listen()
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

// TestTimeoutNowGivesUp: the last message of a transfer does not wait for the network's timeout if its target hangs.
func TestTimeoutNowGivesUp(t *testing.T) {
	hanging, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0") // never accepts
	if err != nil {
		t.Fatal(err)
	}
	defer hanging.Close()
	network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, 10*time.Second, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = network.Close() }()
	leader := &transport{NetworkTransport: network, election: 10 * time.Millisecond}
	err = leader.TimeoutNow("m2", raft.ServerAddress(hanging.Addr().String()), &raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{})
	if err == nil || err.Error() != "no answer within 10ms" {
		t.Errorf("got %v", err)
	}
}
