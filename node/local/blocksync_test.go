package local

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/config"
	"roundtable/internal/stuck"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

// syncRig runs followFinalBlocks on a disk that the test controls, in a synctest bubble.
type syncRig struct {
	t    *testing.T
	node *Node
	stop func() // returns when followFinalBlocks has

	mu      sync.Mutex
	logged  bytes.Buffer
	run     int
	final   uint32
	written uint32        // the newest block in the log
	fault   error         // of each sync
	hang    chan struct{} // if set, a sync waits until it is closed
	syncs   int
}

func newSyncRig(t *testing.T) *syncRig {
	r := &syncRig{t: t, run: 1}
	r.node = &Node{cfg: &config.Config{}, log: slog.New(slog.NewTextHandler(r, nil))}
	r.node.cfg.Node.Producers = []string{"ours"}
	r.node.cfg.Node.DataDir = t.Name()
	r.node.blockSync = r.node.newBlockSync()
	r.node.blockSync.look = r.look
	r.node.blockSync.syncLog = r.syncLog
	ctx, cancel := context.WithCancel(t.Context())
	var following sync.WaitGroup
	following.Go(func() { r.node.blockSync.followFinalBlocks(ctx) })
	r.stop = func() {
		cancel()
		following.Wait()
	}
	t.Cleanup(r.stop)
	return r
}

func (r *syncRig) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *syncRig) Write(line []byte) (n int, err error) {
	r.locked(func() { n, err = r.logged.Write(line) })
	return n, err
}

func (r *syncRig) look() (run int, view *node.View) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.run, &node.View{Running: true, LIB: r.final}
}

func (r *syncRig) syncLog(uint32) (uint32, error) {
	r.mu.Lock()
	r.syncs++
	last, fault, hang := r.written, r.fault, r.hang
	r.mu.Unlock()
	if hang != nil {
		<-hang
	}
	return last, fault
}

// hangs makes syncs wait until release is called, or the test ends.
func (r *syncRig) hangs() (release func()) {
	hang := make(chan struct{})
	r.locked(func() { r.hang = hang })
	release = sync.OnceFunc(func() { close(hang) })
	r.t.Cleanup(release)
	return release
}

// announces makes a producer's block final, without appending it to the log.
func (r *syncRig) announces(num uint32, producer string) {
	r.locked(func() { r.final = num })
	r.node.noteApplied(nodeapi.BlockInfo{Num: num, Producer: producer})
	synctest.Wait()
}

// finalizes appends a producer's block to the log, and makes it final.
func (r *syncRig) finalizes(num uint32, producer string) {
	r.locked(func() { r.written = num })
	r.announces(num, producer)
}

func (r *syncRig) want(recorded uint32, syncs, warnings int) {
	r.t.Helper()
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	got := r.node.blockSync.lastSynced(r.run)
	warned := strings.Count(r.logged.String(), "cannot sync the block log")
	if got != recorded || r.syncs != syncs || warned != warnings {
		r.t.Errorf("got block %d after %d syncs and %d warnings, want %d, %d and %d",
			got, r.syncs, warned, recorded, syncs, warnings)
	}
}

func TestOnlyOurFinalBlocksAreSynced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSyncRig(t)
		r.finalizes(9, "other")
		r.want(0, 0, 0)
		r.finalizes(10, "ours")
		r.want(10, 1, 0)
		r.finalizes(11, "other")
		r.want(10, 1, 0)
	})
}

func TestAFinalBlockCountsOnceTheLogHasIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSyncRig(t)
		r.locked(func() { r.written = 9 })
		r.announces(10, "ours")
		r.want(9, 1, 0)
		r.locked(func() { r.written = 10 })
		time.Sleep(appendDelay)
		r.want(10, 2, 0)
	})
}

func TestANewRunOfTheNodeIsSyncedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSyncRig(t)
		r.finalizes(10, "ours")
		r.locked(func() { r.run++ })
		r.want(0, 1, 0)
		r.finalizes(11, "other")
		r.want(11, 2, 0)
	})
}

func TestFailingSyncsRecordTheBlocksAndWarnOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSyncRig(t)
		r.locked(func() { r.fault = syscall.EIO })
		r.finalizes(10, "ours")
		r.finalizes(11, "other")
		r.finalizes(12, "ours")
		r.want(12, 2, 1)
		r.locked(func() { r.fault = nil })
		r.finalizes(13, "ours")
		r.locked(func() { r.fault = syscall.EIO })
		r.finalizes(14, "ours")
		r.want(14, 4, 2)
	})
}

func TestALateSyncCountsAsFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSyncRig(t)
		release := r.hangs()
		r.finalizes(10, "ours")
		time.Sleep(syncLimit)
		r.want(0, 1, 0)
		time.Sleep(syncGrace)
		r.want(10, 1, 1)
		r.finalizes(11, "ours")
		r.want(11, 1, 1)
		release()
		r.want(11, 1, 1) // its late result is ignored
		r.finalizes(12, "ours")
		r.want(12, 2, 1)
		if stuck.Blocked(r.node.blockSync.name) {
			t.Error("the sync still counts as abandoned after it has returned")
		}
	})
}

func TestSyncsThatHangDoNotPileUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSyncRig(t)
		r.hangs()
		const blocks = 360 // an hour
		for num := range uint32(blocks) {
			r.finalizes(num+1, "ours")
			time.Sleep(10 * time.Second)
		}
		r.want(blocks, 7, 1) // another is tried after a minute, and then at doubling intervals
	})
}

func TestASyncThatHangsDoesNotHoldUpTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newSyncRig(t)
		r.hangs()
		r.finalizes(10, "ours")
		began := time.Now()
		r.stop()
		if took := time.Since(began); took > syncGrace {
			t.Errorf("the end took %s, want at most %s", took, syncGrace)
		}
		r.want(0, 1, 0)
	})
}
