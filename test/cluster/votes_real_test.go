package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
)

// TestVotesOnARealNode removes the member with the active finalizer key from a chain of real nodes: by an orderly stop while it is a standby,
// and by SIGKILL while it holds the lease. In one case the cluster may only raise an alarm, in the other it may send actfinkey. It runs if
// ROUNDTABLE_TEST_NODEOS names a nodeos; ROUNDTABLE_TEST_AWAY is how long the killed member stays away.
func TestVotesOnARealNode(t *testing.T) {
	nodeos := realNodeos(t)
	away := 5 * time.Minute
	if d, err := time.ParseDuration(os.Getenv("ROUNDTABLE_TEST_AWAY")); err == nil {
		away = d
	}
	for _, permitted := range []bool{false, true} {
		t.Run(fmt.Sprintf("permitted=%v", permitted), func(t *testing.T) {
			b := layOut(t, drill.Options{Nodeos: nodeos, Producers: 3})
			for _, m := range b.Members {
				if !permitted { // the sandbox grants the permission
					box.EditConfig(b.T, m, map[string]string{`(?m)^\[finalizer\]\n([a-z].*\n)*`: ""})
				}
			}
			box.Must(t, b.Start())
			b.AwaitHealthy()
			m1, m2 := b.Get("m1"), b.Get("m2")
			b.holds(m2)
			b.First = drill.SlotNow() + 1
			b.Stop(m1)
			time.Sleep(45 * time.Second)
			r := b.CheckSlots(true)
			t.Logf("a standby with the active key was stopped: %d of %d slots missed; active now: %s", r.Missed.Total, r.SlotsDue, b.activeKey(m2))
			if r.Missed.Total != 0 {
				t.Errorf("stopped in order it cost %d of %d slots", r.Missed.Total, r.SlotsDue)
			}

			b.startMember(m1)
			b.AwaitHealthy()
			victim, other := m1, m2
			if permitted {
				victim, other = m2, m1 // its key is now the active one
			}
			b.holds(victim)
			b.First = drill.SlotNow() + 1
			box.Must(t, b.KillMember(t.Context(), victim))
			time.Sleep(away)
			r = b.CheckSlots(true)
			t.Logf("the holder with the active key was killed, and away for %s: %d of %d slots missed; active now: %s", away, r.Missed.Total, r.SlotsDue, b.activeKey(other))
			if r.Missed.Total > 5 {
				t.Errorf("killed as the holder it cost %d of %d slots", r.Missed.Total, r.SlotsDue)
			}
		})
	}
}

// chainOf returns a client for a member's node.
func (b *sandbox) chainOf(m *drill.Member) *nodeapi.Client {
	b.T.Helper()
	c, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(m.NodeHTTP(), "http://")})
	box.Must(b.T, err)
	b.T.Cleanup(c.Close)
	return c
}

// activeKey returns the member whose finalizer key is active.
func (b *sandbox) activeKey(m *drill.Member) string {
	b.T.Helper()
	f, err := b.chainOf(m).FinalizerInfo(b.T.Context())
	if err != nil || f.Active == nil {
		b.T.Fatalf("no finalizer policy: %v", err)
	}
	for _, x := range f.Active.Finalizers {
		for _, id := range b.Members {
			template, _ := os.ReadFile(filepath.Join(id.Home, "template.ini"))
			if x.Description == b.Producer && strings.Contains(string(template), x.PublicKey) {
				return id.ID
			}
		}
	}
	return "of no member"
}
