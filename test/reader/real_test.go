package reader

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// finalityLag is more blocks than it takes for one to become final.
const finalityLag = 5

// TestReadersOnARealChain does its worst to one reader while a client follows it. The other reader only has its file
// rotated every few seconds. Both must end with the bundles of nodes that execute the same blocks later.
func TestReadersOnARealChain(t *testing.T) {
	client := newGrpcurl(t)
	c := newRealChain(t, "", "max_backlog = \"4MiB\"\n")
	c.pay(10)
	first, second := c.readers[0], c.readers[1]
	step := func(name string, r *rig, do func(r *rig)) {
		if !t.Run(name, func(t *testing.T) { do(r.in(t)) }) {
			t.FailNow()
		}
	}

	legacy := c.snapshot()
	c.prepareSavanna()
	box.Must(t, client.through(first, 2, func() {
		c.setFinalizer()
		head := c.Head()
		first.await("the transition", func(s wire.Reader) bool { return s.Head > head+2 })
		c.RunOperation(box.Restart(wire.RestartRequest{Member: first.reader.ID}), patience)
		c.awaitFinalizers()
	}))
	savanna := c.snapshot()

	step("a restart of the node", first, func(r *rig) {
		box.Must(r.T, client.through(r, 20, func() {
			r.RunOperation(box.Restart(wire.RestartRequest{Member: r.reader.ID}), patience)
		}))
	})
	step("20 kills of the reader", first, func(r *rig) { killReader(r, client) })
	step("a kill of the node", first, func(r *rig) { killNode(r, client) })
	step("rotations", second, func(r *rig) {
		pid, piece := r.nodePID(), r.piece()
		r.await("a new piece", func(wire.Reader) bool { return r.piece() != piece })
		r.servesAll(2)
		if r.nodePID() != pid {
			r.T.Error("the node was restarted")
		}
		r.T.Logf("the node prints to %s", filepath.Base(r.piece()))
	})
	for _, r := range c.readers {
		for _, repair := range []string{"fetched missing blocks", "to fill a gap"} {
			if strings.Contains(r.log(), repair) {
				t.Errorf("%s has lost blocks: its log has %q", r.reader.ID, repair)
			}
		}
	}
	step("a gap is filled by the other reader", first, func(r *rig) {
		loseLines(r)
		client.catchUp(r)
		if !strings.Contains(r.log(), "fetched missing blocks") {
			r.T.Error("no blocks were fetched")
		}
	})

	last := lastBlock(c.Head(), savanna)
	for _, r := range c.readers {
		r.awaitUpload(last)
	}
	step("a client moves to the other reader", first, func(r *rig) {
		if client.through(r, 0, func() { box.Must(r.T, r.KillMember(r.T.Context(), r.reader)) }) == nil {
			r.T.Error("the stream of a killed reader has ended without an error")
		}
		client.catchUp(second.in(r.T))
		client.checkIDs(r)
		if client.transfers == 0 {
			r.T.Error("the blocks have no transfers")
		}
		r.T.Logf("blocks 2 to %d have %d traces of transfers", client.last(), client.transfers)
	})

	t.Run("bundles of both readers", func(t *testing.T) { sameBundles(t, second.store(), first.store(), 2, last) })
	if blocks := transition(t, second.store(), last); len(blocks) <= 2 {
		t.Errorf("the transition is as short as with one producer: blocks %v", blocks)
	}
	// No snapshot is from within the transition: with deep mind, nodeos 1.2.2 crashes at the block after such a one.
	c.checkOtherNodes(second, last, legacy, savanna)
}

// TestAReaderOnTheSystemContract compares the bundles of a chain with elected producers on several nodes.
func TestAReaderOnTheSystemContract(t *testing.T) {
	nodeos, contracts := realNodeos(t)
	b := box.New(t, built, drill.Options{Managers: 1, Readers: 1, Producers: 3, Nodeos: nodeos, Contracts: contracts})
	c := &realChain{Box: b, nodeos: nodeos}
	box.Must(t, b.StartRest())
	c.producer = nodeClient(t, b.Rest())
	box.Must(t, b.Start())
	r := &rig{Box: b, reader: b.Readers[0]}
	snapshot := c.snapshot()
	r.await("the snapshot's block", func(s wire.Reader) bool { return s.Head > snapshot.HeadNum })
	b.AwaitHealthy()
	r.RunOperation(box.Restart(wire.RestartRequest{Member: r.reader.ID}), patience)
	c.awaitFinalizers()
	last := lastBlock(c.Head(), snapshot)
	r.awaitUpload(last)
	c.checkOtherNodes(r, last, snapshot)
}

// transition returns the blocks up to last that have Savanna's data, and still a legacy header.
func transition(t *testing.T, store string, last uint32) (numbers []uint32) {
	t.Helper()
	const savannaVersion = 1 << 31
	for number := uint32(2); number <= last; number += bundleSize {
		for line := range strings.Lines(printed(t, bundleFile(store, number))) {
			var b struct {
				Number       uint32
				Header       struct{ ScheduleVersion uint32 }
				FinalityData *struct{}
			}
			box.Must(t, json.Unmarshal([]byte(line), &b))
			if b.FinalityData != nil && b.Header.ScheduleVersion != savannaVersion {
				numbers = append(numbers, b.Number)
			}
		}
	}
	return numbers
}

// lastBlock returns the end of the first bundle that has the head and begins after a snapshot.
func lastBlock(head uint32, s nodeapi.Snapshot) uint32 {
	return (max(head, s.HeadNum+bundleSize)/bundleSize+1)*bundleSize - 1
}

// awaitUpload waits until a block, at most two bundles ahead, is in the store, and a few more are final.
func (r *rig) awaitUpload(last uint32) {
	r.T.Helper()
	r.await("a bundle", func(s wire.Reader) bool { return s.LastUploaded+bundleSize >= last })
	r.await("the last bundle", func(s wire.Reader) bool { return s.LastUploaded >= last && s.Final > last+finalityLag })
}

// killReader kills the reader's process 20 times, each time under a stream that is at the head.
func killReader(r *rig, client *grpcurl) {
	// The pause before a restart doubles with each kill, and begins anew with the manager.
	const rounds, kills = 4, 5
	for range rounds {
		for kill := range uint64(kills) {
			if client.through(r, 0, func() { r.signalChild(syscall.SIGKILL) }) == nil {
				r.T.Fatal("the stream of a killed reader has ended without an error")
			}
			r.await("a restart", func(s wire.Reader) bool { return s.Restarts == kill+1 && listens(s) })
		}
		r.Stop(r.reader)
		box.Must(r.T, r.StartMember(r.reader))
		r.await("a start", listens)
	}
	client.catchUp(r)
}

// killNode kills nodeos under a stream, which must not notice that the node prints its blocks again.
func killNode(r *rig, client *grpcurl) {
	before := r.await("its status", listens)
	box.Must(r.T, client.through(r, 20, func() { box.Must(r.T, r.KillNode(r.T.Context(), r.reader)) }))
	after := r.await("the client's last block", func(s wire.Reader) bool { return s.Head >= client.last() })
	decoded := after.Counters.Blocks - before.Counters.Blocks
	if decoded < uint64(after.Head-before.Head)+bundleSize/2 {
		r.T.Errorf("no replay: %d blocks were decoded from block %d to %d", decoded, before.Head, after.Head)
	}
}

// loseLines removes a piece with blocks that the reader has not read.
func loseLines(r *rig) {
	r.signalChild(syscall.SIGSTOP)
	lost, head := r.piece(), r.Head()
	r.awaitSeen("blocks that only the node has", func(_ drill.Overview, m wire.Member) bool {
		return m.Head.Num > head+finalityLag
	})
	r.RunOperation(box.Restart(wire.RestartRequest{Member: r.reader.ID}), patience)
	box.Must(r.T, os.Remove(lost))
	restarts := r.await("its status", func(wire.Reader) bool { return true }).Restarts
	r.signalChild(syscall.SIGKILL)
	r.await("a restart", func(s wire.Reader) bool {
		return s.Restarts > restarts && listens(s) && s.Head > head+finalityLag && len(s.Gaps) == 0
	})
}

func listens(s wire.Reader) bool { return s.State == wire.ReaderRunning && s.Listen != "" }

func (r *rig) store() string { return filepath.Join(r.reader.Home, "reader", "store") }

func (r *rig) log() string { return kit.ReadFile(r.T, filepath.Join(r.reader.Home, "manager.log")) }
