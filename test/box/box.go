package box

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/node/keeper"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// Box is the sandbox of one test. Its methods must be called from the test's goroutine.
type Box struct {
	*drill.Sandbox
	T     *testing.T
	First uint64 // the first slot that CheckSlots looks at

	programs      string
	custom        *customSetup // nil in the default setup
	hasNamespaces bool
}

// New creates a sandbox without starting it. programs is the folder with the binaries (see Main). The
// sandbox's processes are killed at the end of the test, and its folder is kept if the test failed.
func New(t *testing.T, programs string, o drill.Options) *Box {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	dir, err := os.MkdirTemp("", "rt-")
	Must(t, err)
	o.Dir, o.Roundtable, o.Nodeos = dir, filepath.Join(programs, "roundtable"), cmp.Or(o.Nodeos, filepath.Join(programs, "simnodeos"))
	custom := newCustomSetup(t, &o)
	s, err := drill.NewSandbox(o)
	Must(t, err)
	for _, m := range s.Managers() {
		setup.LinkHome(t, m.Home)
	}
	b := &Box{Sandbox: s, T: t, programs: programs, custom: custom, hasNamespaces: o.Namespaces}
	began := time.Now()
	WatchStalls(t)
	key := strings.TrimSpace(kit.ReadFile(t, b.KeyFile()))
	t.Cleanup(func() {
		if err := b.Kill(); err != nil {
			t.Error(err)
		}
		if found := Grep(t, dir, key); len(found) > 1 {
			t.Errorf("the private key was copied: it is in %v", found)
		}
		b.checkLedgers()
		if t.Failed() {
			t.Logf("stalls of the machine: %v", stallsSince(began))
			t.Logf("logs and ledgers are left in %s; the last lines of the managers:\n%s", dir, b.logTails())
			return
		}
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return b
}

// checkLedgers fails if a slot was signed twice, whatever the test was about.
func (b *Box) checkLedgers() {
	ledger, err := drill.ReadLedgers(b.Ledgers())
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // no node was started
		b.T.Error(err)
	}
	if doubles := drill.Doubles(ledger); len(doubles) > 0 {
		b.T.Errorf("signed twice: %+v", doubles)
	}
}

// logTails returns the last lines of the managers' logs, without those of nodeos. CI keeps only the test's output.
func (b *Box) logTails() string {
	var text strings.Builder
	for _, m := range b.Managers() {
		log, err := os.ReadFile(filepath.Join(m.Home, "manager.log"))
		if err != nil {
			continue // never started
		}
		lines := slices.DeleteFunc(strings.Split(strings.TrimSpace(string(log)), "\n"), func(line string) bool { return strings.Contains(line, " part=nodeos ") })
		for _, line := range lines[max(0, len(lines)-30):] {
			fmt.Fprintf(&text, "%s: %s\n", m.ID, line)
		}
	}
	return text.String()
}

// KeyFile is the file with the producer's private key.
func (b *Box) KeyFile() string { return filepath.Join(b.Dir, "producer.key") }

// ForSubtest returns the box for a subtest.
func (b *Box) ForSubtest(t *testing.T) *Box {
	sub := *b
	sub.T = t
	return &sub
}

// Configure extends every member's config.toml. node returns keys for the [node] section, and sections returns whole
// sections. Either may be nil.
func (b *Box) Configure(node, sections func(m *drill.Member) string) {
	b.T.Helper()
	for _, m := range b.Managers() {
		text := ReadConfig(b.T, m)
		if node != nil {
			text = strings.Replace(text, "[node]\n", "[node]\n"+node(m), 1)
		}
		if sections != nil {
			text += "\n" + sections(m)
		}
		WriteConfig(b.T, m, text)
	}
}

// EditConfig replaces regular expressions in a member's config.toml. Each of them must match.
func EditConfig(t *testing.T, m *drill.Member, changes map[string]string) {
	t.Helper()
	text := ReadConfig(t, m)
	for pattern, to := range changes {
		p := regexp.MustCompile(pattern)
		if !p.MatchString(text) {
			t.Fatalf("the config.toml of %s has no %s", m.Home, pattern)
		}
		text = p.ReplaceAllString(text, to)
	}
	WriteConfig(t, m, text)
}

// AddNodeArgs adds command-line arguments to every member's nodeos.
func (b *Box) AddNodeArgs(args func(m *drill.Member) []string) {
	b.T.Helper()
	for _, m := range b.Managers() {
		quoted := ""
		for _, a := range args(m) {
			quoted += fmt.Sprintf("%q, ", a)
		}
		text := ReadConfig(b.T, m)
		if !strings.Contains(text, "\nargs = [") {
			b.T.Fatal("the configuration has no arguments to add to")
		}
		WriteConfig(b.T, m, strings.Replace(text, "\nargs = [", "\nargs = ["+quoted, 1))
	}
}

// Up starts the sandbox and waits until it produces.
func (b *Box) Up() {
	b.T.Helper()
	Must(b.T, b.Start())
	b.AwaitHealthy()
	b.First = drill.SlotNow() + 1
}

// Stop stops a member with SIGTERM.
func (b *Box) Stop(m *drill.Member) {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.T.Context(), time.Minute)
	defer cancel()
	Must(b.T, b.StopManager(ctx, m))
}

// AwaitExit waits until a manager has exited on its own.
func (b *Box) AwaitExit(m *drill.Member) {
	b.T.Helper()
	b.Eventually(30*time.Second, "the exit of "+m.ID, func(context.Context) error {
		if m.Running() {
			return errors.New("it is running")
		}
		return nil
	})
}

// AwaitNewManager causes a fault, and waits until the member's keeper has replaced its manager.
func (b *Box) AwaitNewManager(m *drill.Member, fault func() error) {
	b.T.Helper()
	before, err := keeper.Inspect(m.Home)
	Must(b.T, errors.Join(err, fault()))
	b.Eventually(30*time.Second, "a new manager of "+m.ID, func(ctx context.Context) error {
		if now, err := keeper.Inspect(m.Home); err != nil || now.Restarts == before.Restarts {
			return errors.Join(err, errors.New("the old one is running"))
		}
		_, err := m.APIClient().Overview(ctx)
		return err
	})
}

// AwaitOtherHolder waits until another member holds the lease.
func (b *Box) AwaitOtherHolder(id string) {
	b.T.Helper()
	b.AwaitOverview("a lease holder other than "+id, func(o drill.Overview) bool { return o.Holder() != "" && o.Holder() != id })
}

// AwaitHealthy waits until all nodes run, all members agree on one lease holder, and no operation is running.
func (b *Box) AwaitHealthy() {
	b.T.Helper()
	Must(b.T, b.Settle(b.T.Context()))
}

// CheckOneHolder returns an error unless all running members agree on the lease holder, only its gate is open, no
// operation is running, and new blocks arrive.
func (b *Box) CheckOneHolder(ctx context.Context) error {
	var holder string
	var epoch uint64
	running := slices.DeleteFunc(slices.Clone(b.Members), func(m *drill.Member) bool { return !m.Running() })
	for _, m := range running {
		o, err := OverviewOf(ctx, m)
		if err != nil {
			return err
		}
		switch {
		case o.Holder() == "":
			return fmt.Errorf("%s reports no lease holder: %s", m.ID, o.Lease.Reason)
		case len(o.Operations) > 0:
			return fmt.Errorf("%s shows operation %s running at step %q", m.ID, o.Operations[0].ID, o.Operations[0].Step)
		case holder != "" && (holder != o.Holder() || epoch != o.Lease.Epoch):
			return fmt.Errorf("%s reports holder %s in epoch %d, but another member reports %s in epoch %d", m.ID, o.Holder(), o.Lease.Epoch, holder, epoch)
		}
		holder, epoch = o.Holder(), o.Lease.Epoch
	}
	open := ""
	for _, m := range running {
		v, err := Metric(ctx, m, "roundtable_gate_open")
		if err != nil {
			return err
		}
		if v == 1 {
			open += m.ID
		}
	}
	if open != holder {
		return fmt.Errorf("%s holds the lease, but the open gates are those of %q", holder, open)
	}
	return b.CheckHead(ctx, b.Get(holder))
}

// CheckHead returns an error unless the head block of a member's node is recent.
func (b *Box) CheckHead(ctx context.Context, m *drill.Member) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	info, err := NodeInfo(ctx, m.NodeHTTP())
	if err != nil {
		return err
	}
	if age := time.Since(info.HeadTime.Time); age > 1200*time.Millisecond {
		return fmt.Errorf("the head of %s is %v old", m.ID, age.Round(time.Millisecond))
	}
	return nil
}

// CheckSlots runs the drills' checker. It fails the test if a slot was signed twice and, unless allowMissed is set, if
// one was missed that no stall explains.
func (b *Box) CheckSlots(allowMissed bool) drill.Report {
	b.T.Helper()
	r, err := b.Check(b.T.Context(), b.First, drill.SlotNow()-1)
	Must(b.T, err)
	if !r.OK() {
		var text strings.Builder
		r.Write(&text)
		b.T.Errorf("the checker found:%s", &text)
	}
	if allowMissed {
		return r
	}
	if left := Unexcused(b.T, r.MissedSlots); len(left) > 0 {
		b.T.Errorf("%d of %d slots from %d on were missed: %v", len(left), r.SlotsDue, b.First, left)
	}
	return r
}

// View returns the cluster's state once there is a leader and a lease holder.
func (b *Box) View() drill.Overview {
	b.T.Helper()
	return b.AwaitOverview("a leader and a lease holder", func(o drill.Overview) bool { return o.Leader != "" && o.Holder() != "" })
}

// AwaitOverview returns the cluster's state once ok accepts it. what describes the awaited state.
func (b *Box) AwaitOverview(what string, ok func(drill.Overview) bool) drill.Overview {
	b.T.Helper()
	var o drill.Overview
	b.Eventually(30*time.Second, what, func(ctx context.Context) (err error) {
		if o, err = b.Overview(ctx); err == nil && !ok(o) {
			err = fmt.Errorf("the leader is %q, the holder %q in epoch %d, the alerts are %q", o.Leader, o.Holder(), o.Lease.Epoch, o.Alarms)
		}
		return err
	})
	return o
}

// Head returns the highest head block number of all members.
func (b *Box) Head() (head uint32) {
	b.T.Helper()
	for _, m := range b.View().Members {
		head = max(head, m.Head.Num)
	}
	return head
}

// Get returns the member with this id.
func (b *Box) Get(id string) *drill.Member {
	b.T.Helper()
	m, err := b.Member(id)
	Must(b.T, err)
	return m
}

// Other returns the first member whose id is not listed.
func (b *Box) Other(ids ...string) *drill.Member {
	b.T.Helper()
	i := slices.IndexFunc(b.Members, func(m *drill.Member) bool { return !slices.Contains(ids, m.ID) })
	if i < 0 {
		b.T.Fatalf("there is no member other than %v", ids)
	}
	return b.Members[i]
}

// Running returns a member whose manager is running.
func (b *Box) Running() *drill.Member {
	b.T.Helper()
	i := slices.IndexFunc(b.Members, (*drill.Member).Running)
	if i < 0 {
		b.T.Fatal("no manager is running")
	}
	return b.Members[i]
}

// NodePIDs returns the nodes' process ids.
func (b *Box) NodePIDs() map[string]int {
	b.T.Helper()
	pids := map[string]int{}
	for _, m := range b.Members {
		pid, err := b.NodePID(m)
		Must(b.T, err)
		pids[m.ID] = pid
	}
	return pids
}

// RestartedNodes compares two results of NodePIDs, and returns the members whose node has a new process.
func RestartedNodes(before, now map[string]int) (ids []string) {
	for id, pid := range now {
		if before[id] != pid {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// HoldAt makes a member's manager wait when it reaches a step (drill.Sandbox.Hold).
func (b *Box) HoldAt(m *drill.Member, step string) {
	b.T.Helper()
	Must(b.T, b.Hold(m, step))
}

// ReleaseHold lets a held manager continue.
func (b *Box) ReleaseHold(m *drill.Member) {
	b.T.Helper()
	Must(b.T, b.Release(m))
}

// HoldAll makes every manager wait when it reaches a step; "" releases them all.
func (b *Box) HoldAll(step string) {
	b.T.Helper()
	for _, m := range b.Members {
		if step == "" {
			b.ReleaseHold(m)
		} else {
			b.HoldAt(m, step)
		}
	}
}

// Eventually is the package's Eventually for the box's test.
func (b *Box) Eventually(d time.Duration, what string, f func(context.Context) error) time.Duration {
	b.T.Helper()
	return Eventually(b.T, d, what, f)
}
