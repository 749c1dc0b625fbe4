package local_test

import (
	"fmt"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/node"
	"roundtable/node/local"
	"roundtable/test/noderig"
)

func TestAReceivedBlockIsRecordedWithItsLatency(t *testing.T) {
	r := noderig.New(t)
	n, err := local.Open(t.Context(), r.Cfg, nil, time.Now, r.Logger())
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	noderig.Deaf(n)
	n.Monitor = node.NewMonitor(node.MonitorConfig{Client: n.Client})
	slot := chain.SlotAt(time.Now().UnixMilli())
	at := time.UnixMilli(slot.UnixMilli()).UTC().Format("2006-01-02T15:04:05.000")
	n.Pipeline.Line("stderr", fmt.Appendf(nil, "info  %s nodeos    controller.cpp:3616           log_applied          ] "+
		"Received block 86839b0042e89e11... #112 @ %[1]s signed by alice [trxs: 0, lib: 111, net: 0, cpu: 100 us, "+
		"elapsed: 44 us, applying time: 90 us, latency: -37 ms]", at))
	block := health.Arrival{Slot: slot, Latency: -37 * time.Millisecond}
	want := health.ReceivedBlock{Producer: "alice", First: block, Last: block}
	if got, _ := n.Arrivals().Window(slot); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
