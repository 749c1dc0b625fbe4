package cluster

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// savanna creates a chain with instant finality: a finalizer for each producer, ours with a key for each member. active selects the active
// one. config is added to each member's config.toml.
func savanna(t *testing.T, o drill.Options, config string) (b *sandbox, active func(id string)) {
	t.Helper()
	dir, others := t.TempDir(), []string{"alder", "aspen"}
	key := func(name string) string { return "PUB_BLS_" + strings.Repeat(name, 60) }
	provider := func(name string) string { return key(name) + "=KEY:PVT_BLS_" + strings.Repeat(name, 20) }
	policy := filepath.Join(dir, "finalizers")
	active = func(id string) {
		text := "mybp " + key(id) + "\n"
		for _, name := range others {
			text += name + " " + key(name) + "\n"
		}
		kit.WriteFile(t, policy, text)
	}
	active("m1")
	// The rest of the chain is a single node with the keys of all other finalizers. Real ones are many, hear one another's votes and go on without ours,
	// so it never pauses itself. If both sides of a cut did, nobody would end the pause.
	o.Producers, o.Nodeos = 1+len(others), filepath.Join(dir, "simnodeos")
	kit.WriteFileMode(t, o.Nodeos, fmt.Sprintf("#!/bin/sh\ncase \"$*\" in */rest/*) set -- \"$@\" --production-pause-vote-timeout-ms 0 --signature-provider %s --signature-provider %s ;; esac\n"+
		"exec %s \"$@\" --sim-savanna --sim-finalizers %s\n", provider(others[0]), provider(others[1]), filepath.Join(built, "simnodeos"), policy), 0o755)
	b = layOut(t, o)
	for _, m := range b.Members {
		kit.WriteFile(t, filepath.Join(m.Home, "nodeos.ini"), "signature-provider = "+provider(m.ID)+"\n")
		box.EditConfig(b.T, m, map[string]string{`\[node\]`: "[node]\nconfig_template = \"nodeos.ini\"", `\z`: config})
	}
	b.Up()
	return b, active
}

// alarmed waits until a member's status has a line with all the texts.
func (b *sandbox) alarmed(m *drill.Member, within time.Duration, texts ...string) {
	b.T.Helper()
	b.Eventually(within, "an alarm with "+strings.Join(texts, ", "), func(ctx context.Context) error {
		o, err := m.APIClient().Overview(ctx)
		if err != nil {
			return err
		}
		for _, line := range o.Alarms {
			found := true
			for _, text := range texts {
				found = found && strings.Contains(line, text)
			}
			if found {
				return nil
			}
		}
		return fmt.Errorf("there are only %q", o.Alarms)
	})
}

// votesFrom waits until every member shows that one has the only active finalizer key, and that it has voted since the call.
func (b *sandbox) votesFrom(voter *drill.Member) {
	b.T.Helper()
	since := wire.FormatTime(time.Now())
	for _, ask := range b.Members {
		b.Eventually(time.Minute, ask.ID+" shows a vote of "+voter.ID, func(ctx context.Context) error {
			o, err := ask.APIClient().Overview(ctx)
			if err != nil {
				return err
			}
			if f := o.Finality; f.Member != voter.ID || f.Key != o.FinalizerKeys[voter.ID][0] || f.LastVoteAt < since {
				return fmt.Errorf("%+v", *f)
			}
			for _, m := range o.Members {
				if m.ID == voter.ID && m.Finalizer != wire.FinalizerActive || m.ID != voter.ID && m.Finalizer != wire.FinalizerStandby {
					return fmt.Errorf("the finalizer of %s is %s", m.ID, m.Finalizer)
				}
			}
			return nil
		})
	}
}

// TestNoSlotIsLostWithoutOurVote stops the member with the active finalizer key in order, for longer than three rounds of the chain: nodeos
// would pause itself after 6 s. Then it cuts all members off from the rest of the chain: now the pause is correct, the lease stays with its
// holder, and an alarm is raised.
func TestNoSlotIsLostWithoutOurVote(t *testing.T) {
	t.Parallel()
	b, active := savanna(t, drill.Options{Wire: true}, "")
	b.holds(b.Get("m2"))
	b.votesFrom(b.Get("m1"))
	b.First = drill.SlotNow() + 1
	b.Stop(b.Get("m1"))
	m2 := b.Get("m2")
	b.alarmed(m2, time.Minute, "the active key PUB_BLS_m1m1", "belongs to member m1, which is not alive", "cleos -u "+m2.NodeHTTP(),
		"push action eosio actfinkey '[\"mybp\", \"PUB_BLS_m")
	box.AwaitSlot(b.First + 3*36)
	if r := b.CheckSlots(false); r.SlotsDue < 30 {
		t.Errorf("only %d slots were due", r.SlotsDue)
	}

	active("m2")
	b.startMember(b.Get("m1"))
	b.AwaitHealthy()
	b.votesFrom(m2)
	began, holder, epoch := time.Now(), b.View().Holder(), b.View().Lease.Epoch
	for _, m := range b.Members {
		box.Must(t, errors.Join(b.CutP2P(m, b.Rest()), b.CutP2P(b.Rest(), m)))
	}
	b.alarmed(m2, time.Minute, "has paused itself: nodeos reports: no recent votes")
	b.alarmed(m2, time.Minute, "no block has become final for")
	if o := b.View(); o.Holder() != holder || o.Lease.Epoch != epoch {
		box.ErrorUnlessStalledAt(t, b.Failovers(began), "the lease went from %s, epoch %d, to %s, epoch %d, though nobody could do better",
			holder, epoch, o.Holder(), o.Lease.Epoch)
	}
	box.Must(t, b.Heal())
	b.AwaitHealthy()
	b.final(10 * time.Second)
	b.First = drill.SlotNow() + 36
	box.AwaitSlot(b.First + 36 + 8) // a round without a loss after the cut
	b.CheckSlots(false)
}

// final waits until blocks have become final without a pause for so long. When two sides of a chain meet again, nodeos drops peers whose blocks
// do not fit, and connects to them again up to 30 s later.
func (b *sandbox) final(length time.Duration) {
	b.T.Helper()
	const behind = 8 // blocks
	var since time.Time
	b.Eventually(2*time.Minute, "blocks are final soon", func(context.Context) error {
		for _, m := range b.View().Members {
			if m.Head.Num > m.LIB+behind {
				since = time.Time{}
				return fmt.Errorf("%s is at block %d, the last final one is %d", m.ID, m.Head.Num, m.LIB)
			}
		}
		if since.IsZero() {
			since = time.Now()
		}
		if lasted := time.Since(since); lasted < length {
			return fmt.Errorf("for %s", lasted)
		}
		return nil
	})
}

// TestClusterActivatesAnotherKey permits the cluster to use actfinkey and stops the member with the active finalizer key: the lease holder's
// key soon becomes active, and stays active when that member is back.
func TestClusterActivatesAnotherKey(t *testing.T) {
	t.Parallel()
	key, err := k1.Generate(rand.Reader)
	box.Must(t, err)
	file := filepath.Join(t.TempDir(), "actfinkey.key")
	kit.WriteFile(t, file, key.Export())
	b, _ := savanna(t, drill.Options{}, fmt.Sprintf("\n[finalizer]\nkey_file = %q\n", file))
	m1, m2 := b.Get("m1"), b.Get("m2")
	b.holds(m2)
	b.First = drill.SlotNow() + 1
	client := b.chainOf(m2)
	active := func(ctx context.Context) (string, error) {
		f, err := client.FinalizerInfo(ctx)
		if err != nil || f.Active == nil {
			return "", errors.Join(err, errors.New("no policy"))
		}
		return f.Active.Finalizers[0].PublicKey, nil
	}
	if key, err := active(t.Context()); err != nil || !strings.HasPrefix(key, "PUB_BLS_m1") {
		t.Fatal(key, err)
	}
	b.Stop(m1)
	box.Eventually(t, 30*time.Second, "the key of m2 is active", func(ctx context.Context) error {
		key, err := active(ctx)
		if err == nil && !strings.HasPrefix(key, "PUB_BLS_m2") {
			err = errors.New("it is " + key)
		}
		return err
	})
	b.startMember(m1)
	b.AwaitHealthy()
	b.holds(m1) // both vote: nothing to do
	if key, err := active(t.Context()); err != nil || !strings.HasPrefix(key, "PUB_BLS_m2") {
		t.Error(key, err)
	}
	b.CheckSlots(false)
}
