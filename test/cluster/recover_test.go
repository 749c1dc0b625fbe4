package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// recovers runs `roundtable recover` on a member's home and returns its exit code and complete output.
func (b *sandbox) recovers(m *drill.Member, args ...string) (int, string) {
	b.T.Helper()
	return command(b.T, append([]string{"recover", "--home", m.Home, "--clock-checked"}, args...)...)
}

// ended waits until a manager that must not continue has exited, and expects a text in the last lines of its log.
func (b *sandbox) ended(m *drill.Member, text string) {
	b.T.Helper()
	b.AwaitExit(m)
	log := kit.ReadFile(b.T, filepath.Join(m.Home, "manager.log"))
	if tail := log[max(0, len(log)-4000):]; !strings.Contains(tail, text) {
		b.T.Errorf("%s does not say %q at its end:\n%s", m.ID, text, tail)
	}
}

// joinsAt adds members' gossip addresses to another one's configuration.
func (b *sandbox) joinsAt(m *drill.Member, others ...*drill.Member) {
	b.T.Helper()
	var addresses []string
	for _, o := range others {
		addresses = append(addresses, strconv.Quote(box.Configured(b.T, o, "gossip")))
	}
	box.EditConfig(b.T, m, map[string]string{`(?m)^join = \[.*\]$`: "join = [" + strings.Join(addresses, ", ") + "]"})
}

// TestRecover permanently loses the lease holder and another one of three members, continues with the third, brings the lost ones back
// unchanged, both at once, and lets them join again once they are emptied. The nodes' ledgers contain no slot twice.
func TestRecover(t *testing.T) {
	t.Attr("ci", "safety long")
	t.Parallel()
	b := start(t, drill.Options{})
	m1, m2, m3 := b.Get("m1"), b.Get("m2"), b.Get("m3")
	if b.View().Holder() == "m3" {
		b.HandOver(m3, "m1")
		b.AwaitHealthy()
	}
	began, epoch := time.Now(), b.View().Lease.Epoch
	refuses := func(what string, code int, text string, args ...string) {
		t.Helper()
		if got, out := b.recovers(m3, args...); got != code || !strings.Contains(out, text) {
			t.Errorf("%s: exit code %d, not %d, or it does not say %q:\n%s", what, got, code, text, out)
		}
	}
	for _, m := range []*drill.Member{m1, m2} {
		box.Must(t, b.KillMember(t.Context(), m))
	}
	lost := []string{"--lost", "m1,m2", "--confirm-off", "m1,m2"}
	refuses("while its manager runs", 1, "in use", lost...)
	b.Stop(m3)
	box.Must(t, b.StartMember(m2))
	box.Eventually(t, 10*time.Second, "m2 answers", func(ctx context.Context) error {
		ok, reason, err := m2.APIClient().Health(ctx, "live")
		if err == nil && !ok {
			err = errors.New(reason)
		}
		return err
	})
	refuses("while one of them answers", 1, "there is an answer from m2", lost...)
	box.Must(t, b.KillMember(t.Context(), m2))
	refuses("nobody named", 1, "the members are m1, m2, m3")
	refuses("a stranger named", 1, "no such member: m9", "--lost", "m1,m2,m9")
	refuses("itself named", 1, "it is the survivor", "--lost", "m1,m2,m3")
	refuses("one not named", 1, "not listed as lost: m1", "--lost", "m2", "--confirm-off", "m2")
	refuses("not confirmed, and no terminal to ask at", 2, "confirm that the nodes of m1, m2 are off", "--lost", "m1,m2")
	refuses("half confirmed", 2, "confirm that the nodes of m2 are off", "--lost", "m1,m2", "--confirm-off", "m1")
	refuses("only looked at", 0, "No lost member answers (m1, m2)", "--lost", "m1,m2", "--look")
	if found, err := filepath.Glob(filepath.Join(m3.Home, "raft.before-recover-*")); err != nil || len(found) > 0 {
		t.Errorf("%v: a refusal left %v", err, found)
	}

	code, out := b.recovers(m3, lost...)
	t.Logf("roundtable recover:\n%s", out)
	if code != 0 || !strings.Contains(out, "Recovered: m3 is the only member") {
		t.Fatalf("exit code %d", code)
	}
	if found, err := filepath.Glob(filepath.Join(m3.Home, "raft.before-recover-*", "raft.db")); err != nil || len(found) != 1 {
		t.Errorf("%v: kept %v", err, found)
	}
	refuses("done already", 0, "nothing to do", lost...)

	box.Must(t, b.StartMember(m3))
	alone := func(ctx context.Context) error {
		o, err := box.OverviewOf(ctx, m3)
		if err != nil {
			return err
		}
		if o.Holder() != "m3" || len(o.Members) != 1 || o.Lease.Epoch < epoch+2 {
			return fmt.Errorf("%d members, held by %q, epoch %d after %d: %s", len(o.Members), o.Holder(), o.Lease.Epoch, epoch, o.Lease.Reason)
		}
		return b.CheckHead(ctx, m3)
	}
	took := box.Eventually(t, 90*time.Second, "m3 produces alone", alone) // it waits a minute for the old group
	t.Logf("m3 produces alone %v after its start", took.Round(time.Millisecond))

	for _, m := range []*drill.Member{m1, m2} { // the old majority, unchanged
		box.Must(t, b.StartMember(m))
	}
	for _, m := range []*drill.Member{m1, m2} {
		b.ended(m, "the cluster was recovered without this member")
	}
	box.Eventually(t, 2*time.Second, "m3 goes on undisturbed", alone)
	if now := b.overviewFrom(m3).Lease.Epoch; now != epoch+2 {
		box.ErrorUnlessSurplusStalled(t, b.Failovers(began), 1, "epoch %d after %d", now, epoch) // one is the recovery
	}

	for _, m := range []*drill.Member{m1, m2} {
		box.Must(t, os.RemoveAll(filepath.Join(m.Home, "raft")))
	}
	box.Must(t, b.StartMember(m1)) // as the founder, it has no addresses to join
	b.ended(m1, "it would create a second cluster")
	for _, m := range []*drill.Member{m1, m2} {
		b.joinsAt(m, m3)
		box.Must(t, b.StartMember(m))
	}
	b.AwaitHealthy()
	b.HandOver(m3, "m1")
	b.AwaitHealthy()
	b.CheckSlots(true)
}
