package jobs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

const (
	producers          = 2
	missedRounds       = 2
	lastresortPatience = 3 * time.Minute
)

func awaitMetric(b *box.Box, m *drill.Member, name string, want float64, labels ...string) {
	b.T.Helper()
	b.Eventually(lastresortPatience, name, func(ctx context.Context) error {
		got, err := box.Metric(ctx, m, name, labels...)
		if err == nil && got != want {
			err = fmt.Errorf("it is %v, not %v", got, want)
		}
		return err
	})
}

// configure turns the last resort on from a member's next start.
func configure(b *box.Box, m *drill.Member, api, chainID string, key *k1.PrivateKey) {
	b.T.Helper()
	kit.WriteFile(b.T, filepath.Join(m.Home, "unreg.key"), key.Export())
	file := filepath.Join(m.Home, "config.toml")
	kit.WriteFile(b.T, file, kit.ReadFile(b.T, file)+fmt.Sprintf(`
[last_resort]
missed_rounds = %d
apis = [%q]
chain_id = %q
permission = "%s@unreg"
key_file = "unreg.key"
`, missedRounds, api, chainID, b.Producer))
}

// One member has the last resort, and is cut off from all others. It must stay quiet while they produce, and send
// unregprod when they are gone, although it was started without a quorum.
func TestOnlyTheChainDecides(t *testing.T) {
	t.Parallel()
	b := box.New(t, built, drill.Options{Producers: producers, Savanna: true, Wire: true})
	b.Up()
	lonely := b.Other(b.View().Holder(), b.View().Leader)
	info, err := box.NodeInfo(t.Context(), b.Rest().NodeHTTP())
	box.Must(t, err)
	key, err := k1.Generate(rand.Reader)
	box.Must(t, err)
	api := newOutside(t, strings.TrimPrefix(b.Rest().NodeHTTP(), "http://"), b.Producer, info.ChainID, key.Public())

	b.Stop(lonely)
	wrong := "http://" + box.FreeAddress(t)
	configure(b, lonely, wrong, info.ChainID, key)
	box.Must(t, b.StartMember(lonely))
	awaitMetric(b, lonely, "roundtable_alerts", 1, `code="last_resort_unready"`)
	b.Stop(lonely)
	box.EditConfig(t, lonely, map[string]string{wrong: api.URL})
	var others []*drill.Member
	for _, m := range append([]*drill.Member{b.Rest()}, b.Members...) {
		if m != lonely {
			box.Must(t, errors.Join(b.Cut(lonely, m), b.Cut(m, lonely)))
			others = append(others, m)
		}
	}
	box.Must(t, b.StartMember(lonely))
	awaitMetric(b, lonely, "roundtable_last_resort_ready", 1)

	awaitMetric(b, lonely, "roundtable_alerts", 0, `code="last_resort_unready"`)
	box.AwaitSlot(drill.SlotNow() + (missedRounds+2)*producers*chain.WindowSlots)
	if api.received.Load() > 0 {
		t.Fatal("a member that was cut off sent unregprod while the others produced")
	}
	awaitMetric(b, lonely, "roundtable_last_resort_ready", 1)

	for _, m := range others[1:] {
		box.Must(t, b.KillMember(t.Context(), m))
	}
	awaitMetric(b, lonely, "roundtable_last_resort_sent_total", 1)
	awaitMetric(b, lonely, "roundtable_alerts", 1, `code="last_resort_sent"`)
	if !api.unregistered.Load() {
		t.Error("the producer is still registered")
	}
	log := kit.ReadFile(t, filepath.Join(lonely.Home, "manager.log"))
	if !strings.Contains(log, "sent unregprod") || strings.Contains(log, key.Export()) {
		t.Error("the log must tell of unregprod, and must not have the key")
	}
	box.Eventually(t, time.Minute, "the member sees the effect", func(context.Context) error {
		if !strings.Contains(kit.ReadFile(t, filepath.Join(lonely.Home, "manager.log")), "the producer is unregistered") {
			return errors.New("it has not logged that the producer is unregistered")
		}
		return nil
	})
	api.unregistered.Store(false) // the advised regproducer
	awaitMetric(b, lonely, "roundtable_alerts", 0, `code="last_resort_sent"`)
}
