package local_test

import (
	"sync/atomic"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/node/local"
	"roundtable/node/nodelog"
	"roundtable/node/update"
	"roundtable/test/noderig"
)

// TestHeadThatWasNotApplied: the node's log reports a head that it does not apply while it produces, and the node is asked for that block's
// producer. The line's time is the block's arrival. A forged line before it has no effect.
func TestHeadThatWasNotApplied(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	r := noderig.New(t)
	var shift atomic.Int64 // of the clock, to the time of the head
	now := func() time.Time { return time.Now().Add(time.Duration(shift.Load())) }
	n, err := local.Open(t.Context(), r.Cfg, nil, now, r.Logger())
	if err != nil {
		t.Fatal(err)
	}
	r.Node = n
	noderig.Deaf(n)
	u, err := update.Open(r.Cfg, update.Options{Node: n, Settings: n.Settings(), Alarm: r.Alarm, Now: time.Now, Log: r.Logger()})
	if err != nil {
		t.Fatal(err)
	}
	if err := n.Supervise(local.Start{Program: u.Program, Prepare: u.Prepare, Peers: u.Peers, Finalizers: u.Finalizers}); err != nil {
		t.Fatal(err)
	}
	type told struct {
		block    chain.Block
		producer string
	}
	heard := make(chan told, 1)
	n.Heard = func(b chain.Block, producer string) { heard <- told{b, producer} }
	r.RunNode()
	if err := r.Supervisor.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	info, err := r.Client.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	head := info.Head()
	shift.Store(int64(time.Until(time.UnixMilli(head.Slot.UnixMilli()))))
	forged := chain.Block{Num: 7, ID: "00000007" + head.ID[8:]}
	for _, b := range []chain.Block{forged, {Num: head.Num, ID: head.ID}} {
		for n.Waiting() > 0 {
			time.Sleep(time.Millisecond)
		}
		n.Tell(nodelog.Event{Kind: nodelog.EventStaleHead, Block: b, Time: time.UnixMilli(head.Slot.UnixMilli() + 340)})
	}
	select {
	case got := <-heard:
		if got != (told{head, info.HeadProducer}) {
			t.Errorf("%+v, want %+v of %q", got, head, info.HeadProducer)
		}
		if got, _ := n.Arrivals().Window(head.Slot); got.Last.Latency != 340*time.Millisecond {
			t.Errorf("got the arrival %+v, want a latency of 340 ms", got)
		}
	case <-time.After(10 * time.Second):
		t.Error("nobody told whose it is")
	}
}
