package cluster

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"roundtable/fsm"
)

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listenTCP(t *testing.T) *raft.NetworkTransport {
	t.Helper()
	network, err := raft.NewTCPTransport("127.0.0.1:0", nil, 1, time.Minute, io.Discard)
	check(t, err)
	t.Cleanup(func() { network.CloseStreams(); check(t, network.Close()) })
	return network
}

// TestAppendRepeatedAfterSnapshot: the response to the first entries after a snapshot is lost, so the leader sends them again.
func TestAppendRepeatedAfterSnapshot(t *testing.T) {
	leader, network := &transport{NetworkTransport: listenTCP(t), check: newHistoryCheck(MemoryStores())}, listenTCP(t)
	conf, store := raft.DefaultConfig(), raft.NewInmemStore()
	conf.LocalID, conf.LogOutput = "m2", io.Discard
	follower, err := raft.NewRaft(conf, newMachine(100, func(err error) { t.Error(err) }), store, store, raft.NewInmemSnapshotStore(), network)
	check(t, err)
	defer func() { check(t, follower.Shutdown().Error()) }()

	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("m1"), Addr: []byte(leader.LocalAddr())}
	state, err := fsm.New().Marshal()
	check(t, err)
	check(t, leader.InstallSnapshot("m2", network.LocalAddr(), &raft.InstallSnapshotRequest{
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
		check(t, leader.AppendEntries("m2", network.LocalAddr(), req, &resp))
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

// TestHeartbeatsKeepTheirPace: a heartbeat that just misses a beat does not wait for the next one. The gap would leave the
// leader's lease no time for a follower that is a little late.
func TestHeartbeatsKeepTheirPace(t *testing.T) {
	const pace = 100 * time.Millisecond
	for _, roundTrip := range []time.Duration{0, 20 * time.Millisecond, 40 * time.Millisecond, 60 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			leader := &transport{pace: pace, beats: map[raft.ServerID]time.Time{}}
			random := rand.New(rand.NewPCG(1, 2))
			leader.paceHeartbeat("m2")
			for range 1000 {
				last := time.Now()
				time.Sleep(roundTrip + time.Duration(30+random.IntN(40))*time.Millisecond) // raft's own pause, and a late wake-up
				ready := time.Since(last)
				leader.paceHeartbeat("m2")
				if gap := time.Since(last); gap > max(pace, ready) {
					t.Fatalf("round trip %v: a heartbeat that was ready after %v was sent after %v", roundTrip, ready, gap)
				}
				if roundTrip == 0 && time.Since(last) != pace {
					t.Fatalf("a heartbeat to a near follower was sent after %v, off the beat", time.Since(last))
				}
			}
		})
	}
}
