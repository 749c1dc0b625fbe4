package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/manager"
	"roundtable/test/box"
)

// TestFounderThatLostItsDisk kills the founder while it holds the lease and deletes its whole raft folder, like a lost volume, or only the
// log. It must not found a second cluster next to the others, which continue: it exits with a hint. If its permission is back, as on a newly
// initialised volume, it joins the others. No slot is signed twice.
func TestFounderThatLostItsDisk(t *testing.T) {
	t.Attr("ci", "safety")
	t.Parallel()
	for name, lost := range map[string][]string{
		"volume": {"raft", "configured.json"},
		"log":    {"raft/raft.db", "raft/snapshots"}, // gossip.json remains
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := start(t, drill.Options{})
			m1 := b.Get("m1")
			if _, err := os.Stat(filepath.Join(m1.Home, "found")); !os.IsNotExist(err) {
				t.Errorf("the permission to found is left: %v", err)
			}
			if b.View().Holder() != "m1" {
				b.HandOver(m1, "m1")
			}
			box.Must(t, b.KillMember(t.Context(), m1))
			b.AwaitOtherHolder(m1.ID)
			for _, name := range lost {
				box.Must(t, os.RemoveAll(filepath.Join(m1.Home, name)))
			}
			box.Must(t, b.StartMember(m1))
			b.ended(m1, "name the other members' gossip addresses in manager.join")
			b.AwaitOtherHolder(m1.ID)

			b.joinsAt(m1, b.others("m1")...)
			box.Must(t, manager.PermitFounding(m1.Home))
			box.Must(t, b.StartMember(m1))
			b.AwaitHealthy()
			box.Eventually(t, 10*time.Second, "the permission is gone", func(context.Context) error {
				if _, err := os.Stat(filepath.Join(m1.Home, "found")); !os.IsNotExist(err) {
					return errors.New("it is there")
				}
				return nil
			})
			b.HandOver(b.Get("m2"), "m1")
			b.CheckSlots(true)
		})
	}
}
