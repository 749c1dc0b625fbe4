package cluster

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"

	"roundtable/chain"
	"roundtable/cluster/health"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/fakes"
)

// detailsPacket returns the gossip packet without which a member's heartbeats make no report.
func detailsPacket(t *testing.T, r health.Report) []byte {
	data, err := json.Marshal(r)
	box.Must(t, err)
	const marker, kind, index, count = 1, 0, 0, 1
	packet := binary.BigEndian.AppendUint32([]byte{marker, kind}, crc32.ChecksumIEEE(data))
	packet = append(packet, index, count, byte(len(r.Member)))
	packet = append(packet, r.Member...)
	return append(packet, data...)
}

// TestStrangerInGossip: a participant without membership announces that the cluster was recovered without its members and, in its own and the
// holder's name, signed blocks that differ from the chain. This only raises alarms; no manager exits, no gate closes.
func TestStrangerInGossip(t *testing.T) {
	t.Parallel()
	b := start(t, drill.Options{})
	address := box.Configured(t, b.Get("m1"), "gossip")
	join := func(name string, meta []byte) *memberlist.Memberlist {
		mc := memberlist.DefaultLANConfig()
		mc.Name, mc.Label, mc.BindAddr, mc.BindPort, mc.AdvertisePort = name, "sandbox", "127.0.0.1", 0, 0
		mc.Logger, mc.Delegate = log.New(io.Discard, "", 0), fakes.Gossiper{Meta: meta}
		list, err := memberlist.Create(mc)
		box.Must(t, err)
		t.Cleanup(func() { _ = list.Shutdown() })
		if _, err := list.Join([]string{address}); err != nil {
			t.Fatal(err)
		}
		return list
	}
	holder := b.View().Holder()
	list := join("ghost", nil)
	var met struct {
		Group       string `json:"g"`
		Incarnation string `json:"i"`
	}
	for _, n := range list.Members() {
		if n.Name == holder {
			box.Must(t, json.Unmarshal(n.Meta, &met))
		}
	}
	origin, _, _ := strings.Cut(met.Group, "/")
	claim, err := json.Marshal(map[string]string{"r": "127.0.0.1:1", "g": "00.99." + origin + "/claimer"})
	box.Must(t, err)
	join("claimer", claim)
	forge := func() {
		for _, name := range []string{"ghost", holder} {
			slot := chain.Slot(drill.SlotNow())
			r := health.Report{
				Member: name, Incarnation: met.Incarnation, At: time.Now().UnixMilli(), Node: "running", Fit: true,
				Head: chain.Block{Slot: slot, Num: 1}, Signed: chain.Block{Slot: slot - 1, Num: 1},
			}
			msg, err := json.Marshal(map[string]any{"id": name, "g": met.Group, "x": 1, "p": r, "h": []int{0, 0, 0}})
			box.Must(t, err)
			details := detailsPacket(t, health.Report{Member: name, Incarnation: met.Incarnation})
			for _, n := range list.Members() {
				if strings.HasPrefix(n.Name, "m") {
					if name != holder { // the holder's details have arrived from itself
						_ = list.SendBestEffort(n, details)
					}
					_ = list.SendBestEffort(n, msg)
				}
			}
		}
	}
	box.Eventually(t, 30*time.Second, "the alarms", func(ctx context.Context) error {
		forge()
		history, err := b.API().History(ctx, 0)
		if err != nil {
			return err
		}
		for _, want := range []string{"alarm.superseded", "gossip says that member " + holder} {
			if !strings.Contains(fmt.Sprint(history), want) {
				return fmt.Errorf("no %q: %v", want, history)
			}
		}
		return nil
	})
	until := drill.SlotNow() + 12
	box.Eventually(t, 30*time.Second, "a dozen slots more", func(ctx context.Context) error {
		forge()
		for _, v := range b.View().Members {
			if v.Sealed != "" || !b.Get(v.ID).Running() {
				t.Fatalf("%s: sealed %q, running %v", v.ID, v.Sealed, b.Get(v.ID).Running())
			}
		}
		if now := drill.SlotNow(); now < until {
			return fmt.Errorf("slot %d of %d", now, until)
		}
		return b.CheckHead(ctx, b.Members[0])
	})
}
