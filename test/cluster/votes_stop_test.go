package cluster

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// finalityWatch measures how long the last irreversible block stands still on another producer's node.
type finalityWatch struct {
	mu      sync.Mutex
	lib     uint32
	moved   time.Time
	longest time.Duration
}

func (b *sandbox) watchFinality() *finalityWatch {
	w, client := &finalityWatch{moved: time.Now()}, b.chainOf(b.Rest())
	ctx, done := b.T.Context(), make(chan struct{})
	b.T.Cleanup(func() { <-done })
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
			info, err := client.Info(ctx)
			w.mu.Lock()
			w.longest = max(w.longest, time.Since(w.moved)) // a node that does not answer counts as standing still
			if err == nil && info.LIBNum > w.lib {
				w.lib, w.moved = info.LIBNum, time.Now()
			}
			w.mu.Unlock()
		}
	}()
	return w
}

// take returns the longest standstill since the last call, including one that still lasts.
func (w *finalityWatch) take() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	longest := max(w.longest, time.Since(w.moved))
	w.longest = 0
	return longest.Round(10 * time.Millisecond)
}

// voter returns the member whose finalizer key is active.
func (b *sandbox) voter() *drill.Member {
	b.T.Helper()
	return b.Get(b.activeKey(b.Rest()))
}

// stopVoter stops the member with the active key in order, as the holder or as a standby, and returns it.
func (b *sandbox) stopVoter(holder bool, before func()) *drill.Member {
	b.T.Helper()
	m := b.voter()
	if holder {
		b.holds(m)
	} else {
		b.holds(b.Other(m.ID))
	}
	before()
	b.Stop(m)
	if b.voter() == m {
		b.T.Errorf("%s has stopped, and its key is still the active one", m.ID)
	}
	return m
}

// noAlert waits until no alert of a member's status contains the text.
func (b *sandbox) noAlert(m *drill.Member, text string) {
	b.T.Helper()
	b.Eventually(time.Minute, "no alert with "+text, func(context.Context) error {
		if alarms := strings.Join(b.overviewFrom(m).Alarms, "\n"); strings.Contains(alarms, text) {
			return fmt.Errorf("%s", alarms)
		}
		return nil
	})
}

// TestPlannedStopsKeepFinality runs on a simulated chain that, like a real one with three finalizers, needs our vote for
// finality and finality for a new key. A key that moved only after its node stopped would therefore never become active.
func TestPlannedStopsKeepFinality(t *testing.T) {
	t.Parallel()
	b := layOut(t, drill.Options{Producers: 3, Savanna: true})
	file := filepath.Join(b.Dir, "finalizers")
	contract := kit.ReadFile(t, file) + "+threshold 3\n+delay 3\n"
	kit.WriteFile(t, file, contract+"+unlinked "+b.Producer+"\n")
	b.Up()
	b.alarmed(b.Get("m2"), time.Minute, "cannot switch the finalizer key", "is not linked to eosio::actfinkey", "m1, m2, m3")
	kit.WriteFile(t, file, contract)
	b.noAlert(b.Get("m2"), "finalizer")

	for _, holder := range []bool{true, false} {
		m := b.stopVoter(holder, func() {})
		b.finalAgain()
		b.startMember(m)
		b.AwaitHealthy()
	}
	b.restartVoter()
	b.finalAgain()

	m := b.voter()
	other := b.Other(m.ID)
	b.holds(other)
	box.Call(t, other.APIClient().RemoveMember, m.ID)
	if b.voter() == m {
		t.Errorf("%s was removed, and its key is still the active one", m.ID)
	}
}

// finalAgain waits until the rest of the chain has made its present head final.
func (b *sandbox) finalAgain() {
	b.T.Helper()
	client, head := b.chainOf(b.Rest()), uint32(0)
	b.Eventually(30*time.Second, "finality goes on", func(ctx context.Context) error {
		info, err := client.Info(ctx)
		if head == 0 {
			head = info.HeadNum + 1
		}
		if err == nil && info.LIBNum < head {
			err = fmt.Errorf("the last final block is %d, the head %d", info.LIBNum, info.HeadNum)
		}
		return err
	})
}

// restartVoter restarts the node with the active key by an operation, which must move the key first.
func (b *sandbox) restartVoter() {
	b.T.Helper()
	m := b.voter()
	b.RunOperation(box.Restart(wire.RestartRequest{Member: m.ID}), 2*time.Minute)
	if b.voter() == m {
		b.T.Errorf("the node of %s was restarted, and its key is still the active one", m.ID)
	}
}

// systemChain starts three producers on a real nodeos with the system contract of public chains, and waits for instant
// finality. ROUNDTABLE_TEST_CONTRACTS names the folder of drill.Options.Contracts.
func systemChain(t *testing.T) *sandbox {
	t.Helper()
	nodeos, contracts := realNodeos(t), os.Getenv("ROUNDTABLE_TEST_CONTRACTS")
	if contracts == "" {
		t.Skip("ROUNDTABLE_TEST_CONTRACTS names no folder with the compiled system contracts")
	}
	b := layOut(t, drill.Options{Nodeos: nodeos, Contracts: contracts, Producers: 3})
	box.Must(t, b.Start())
	client := b.chainOf(b.Rest())
	b.Eventually(5*time.Minute, "three producers with instant finality", func(ctx context.Context) error {
		f, err := client.FinalizerInfo(ctx)
		if err != nil || f.Active == nil || len(f.Active.Finalizers) != 3 || f.Active.Threshold != 3 {
			return fmt.Errorf("the policy is %+v: %w", f.Active, err)
		}
		s, err := client.Schedule(ctx)
		if err != nil || len(s.Active.Producers) != 3 {
			return fmt.Errorf("the schedule is %q: %w", s.Active.Names(), err)
		}
		return nil
	})
	b.AwaitHealthy()
	b.final(5 * time.Second)
	b.First = drill.SlotNow() + 1
	return b
}

// TestOrderlyStopsOnTheSystemContract stops the member with the active key ten times, alternately as the holder and as a
// standby, on a chain whose finality needs every vote. Then it restarts all nodes one after the other.
func TestOrderlyStopsOnTheSystemContract(t *testing.T) {
	const limit, away = 3 * time.Second, 8 * time.Second
	b := systemChain(t)
	w := b.watchFinality()
	judge := func(what string) {
		t.Helper()
		stood := w.take()
		t.Logf("%s: finality stood still for at most %s", what, stood)
		if stood > limit {
			t.Errorf("%s: that is more than %s", what, limit)
		}
	}
	time.Sleep(18 * time.Second)
	judge("a round without a stop")
	for i := range 10 {
		var began time.Time
		m := b.stopVoter(i%2 == 0, func() { _, began = w.take(), time.Now() })
		took := time.Since(began).Round(100 * time.Millisecond)
		time.Sleep(away)
		judge(fmt.Sprintf("stop %d, %s, holder %v, took %s", i+1, m.ID, i%2 == 0, took))
		b.startMember(m)
		b.AwaitHealthy()
	}
	w.take()
	b.RunOperation(box.Restart(wire.RestartRequest{Rolling: true}), 5*time.Minute)
	judge("a rolling restart")
	r := b.CheckSlots(true)
	t.Logf("%d of %d slots missed", r.Missed.Total, r.SlotsDue)
}
