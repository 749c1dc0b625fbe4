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
	"roundtable/test/files"
)

// Box is the sandbox of one test. Its methods must be called from the test's goroutine.
type Box struct {
	*drill.Sandbox
	T     *testing.T
	First uint64 // the checker counts from this slot on
}

// New creates a sandbox with the programs in a folder (test/binaries) without starting it. Its processes are killed at the end of the test;
// its folder is kept if the test failed.
func New(t *testing.T, programs string, o drill.Options) *Box {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	dir, err := os.MkdirTemp("", "rt-")
	Must(t, err)
	o.Dir, o.Roundtable, o.Nodeos = dir, filepath.Join(programs, "roundtable"), cmp.Or(o.Nodeos, filepath.Join(programs, "simnodeos"))
	s, err := drill.NewSandbox(o)
	Must(t, err)
	b, began := &Box{Sandbox: s, T: t}, time.Now()
	WatchStalls(t)
	key := strings.TrimSpace(files.Read(t, b.KeyFile()))
	t.Cleanup(func() {
		if err := b.Kill(); err != nil {
			t.Error(err)
		}
		if found := Grep(t, dir, key); len(found) > 1 {
			t.Errorf("the private key stands in %v", found)
		}
		b.checkLedgers()
		if t.Failed() {
			t.Logf("stalls of the machine: %v", stallsSince(began))
			t.Logf("logs and ledgers are left in %s; the last lines of the managers:\n%s", dir, b.lastLines())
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

// lastLines returns the ends of the managers' logs, without nodeos' lines, for readers who only have the test's output.
func (b *Box) lastLines() string {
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

// In returns the box for a subtest.
func (b *Box) In(t *testing.T) *Box {
	sub := *b
	sub.T = t
	return &sub
}

// Configure extends every member's config.toml: keys of [node], and complete sections.
func (b *Box) Configure(node, sections func(m *drill.Member) string) {
	b.T.Helper()
	for _, m := range b.Managers() {
		file := filepath.Join(m.Home, "config.toml")
		text := files.Read(b.T, file)
		if node != nil {
			text = strings.Replace(text, "[node]\n", "[node]\n"+node(m), 1)
		}
		if sections != nil {
			text += "\n" + sections(m)
		}
		files.Write(b.T, file, text)
	}
}

// Edit changes a member's config.toml; each pattern must exist.
func Edit(t *testing.T, m *drill.Member, changes map[string]string) {
	t.Helper()
	file := filepath.Join(m.Home, "config.toml")
	text := files.Read(t, file)
	for pattern, to := range changes {
		p := regexp.MustCompile(pattern)
		if !p.MatchString(text) {
			t.Fatalf("%s has no %s", file, pattern)
		}
		text = p.ReplaceAllString(text, to)
	}
	files.Write(t, file, text)
}

// Argue adds arguments to every node.
func (b *Box) Argue(args func(m *drill.Member) []string) {
	b.T.Helper()
	for _, m := range b.Managers() {
		file := filepath.Join(m.Home, "config.toml")
		quoted := ""
		for _, a := range args(m) {
			quoted += fmt.Sprintf("%q, ", a)
		}
		text := files.Read(b.T, file)
		if !strings.Contains(text, "\nargs = [") {
			b.T.Fatal("the configuration has no arguments to add to")
		}
		files.Write(b.T, file, strings.Replace(text, "\nargs = [", "\nargs = ["+quoted, 1))
	}
}

// Up starts the sandbox and waits until it produces.
func (b *Box) Up() {
	b.T.Helper()
	Must(b.T, b.Start())
	b.Whole()
	b.First = drill.SlotNow() + 1
}

// Stop stops a member with SIGTERM.
func (b *Box) Stop(m *drill.Member) {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.T.Context(), time.Minute)
	defer cancel()
	Must(b.T, b.StopManager(ctx, m))
}

// Exited waits until a manager has exited on its own.
func (b *Box) Exited(m *drill.Member) {
	b.T.Helper()
	b.Eventually(30*time.Second, "the exit of "+m.ID, func(context.Context) error {
		if m.Running() {
			return errors.New("it is running")
		}
		return nil
	})
}

// Replaced waits until another member holds the lease.
func (b *Box) Replaced(id string) {
	b.T.Helper()
	b.Seen("no other member than "+id+" holds", func(o drill.Overview) bool { return o.Holder() != "" && o.Holder() != id })
}

// Whole waits until the cluster is healthy: all nodes run, all members agree on one lease holder, and no operation is running.
func (b *Box) Whole() {
	b.T.Helper()
	Must(b.T, b.Settle(b.T.Context()))
}

// One reports whether all running members agree: one open lease, only its holder's gate open, no operation running, and new blocks arriving.
func (b *Box) One(ctx context.Context) error {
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
			return fmt.Errorf("%s knows no holder: %s", m.ID, o.Lease.Reason)
		case len(o.Operations) > 0:
			return fmt.Errorf("%s shows operation %s running at step %q", m.ID, o.Operations[0].ID, o.Operations[0].Step)
		case holder != "" && (holder != o.Holder() || epoch != o.Lease.Epoch):
			return fmt.Errorf("%s shows %s as the holder of epoch %d, another one %s of %d", m.ID, o.Holder(), o.Lease.Epoch, holder, epoch)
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
		return fmt.Errorf("%s holds, the gates of %q are open", holder, open)
	}
	return b.Flows(ctx, b.Get(holder))
}

// Flows reports whether the head of a member's node is recent.
func (b *Box) Flows(ctx context.Context, m *drill.Member) error {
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

// Judge runs the checker, and fails if any slot was signed twice or, unless missed is set, if one was missed although the machine ran.
func (b *Box) Judge(missed bool) drill.Report {
	b.T.Helper()
	r, err := b.Check(b.T.Context(), b.First, drill.SlotNow()-1)
	Must(b.T, err)
	if !r.OK() {
		var text strings.Builder
		r.Write(&text)
		b.T.Errorf("the checker found:%s", &text)
	}
	if missed {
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
	return b.Seen("nobody leads or holds", func(o drill.Overview) bool { return o.Leader != "" && o.Holder() != "" })
}

// Seen returns the cluster's state once so is true for it.
func (b *Box) Seen(otherwise string, so func(drill.Overview) bool) drill.Overview {
	b.T.Helper()
	var o drill.Overview
	b.Eventually(30*time.Second, "how the cluster is", func(ctx context.Context) (err error) {
		if o, err = b.Overview(ctx); err == nil && !so(o) {
			err = errors.New(otherwise)
		}
		return err
	})
	return o
}

// Head is the highest block.
func (b *Box) Head() (head uint32) {
	b.T.Helper()
	for _, m := range b.View().Members {
		head = max(head, m.Head.Num)
	}
	return head
}

// Get finds a member.
func (b *Box) Get(id string) *drill.Member {
	b.T.Helper()
	m, err := b.Member(id)
	Must(b.T, err)
	return m
}

// Other returns a member that is none of these.
func (b *Box) Other(ids ...string) *drill.Member {
	b.T.Helper()
	i := slices.IndexFunc(b.Members, func(m *drill.Member) bool { return !slices.Contains(ids, m.ID) })
	if i < 0 {
		b.T.Fatalf("there is no member but %v", ids)
	}
	return b.Members[i]
}

// Running returns a member whose manager is running.
func (b *Box) Running() *drill.Member {
	b.T.Helper()
	i := slices.IndexFunc(b.Members, (*drill.Member).Running)
	if i < 0 {
		b.T.Fatal("no manager runs")
	}
	return b.Members[i]
}

// Nodes returns the nodes' process ids.
func (b *Box) Nodes() map[string]int {
	b.T.Helper()
	pids := map[string]int{}
	for _, m := range b.Members {
		pid, err := b.NodePID(m)
		Must(b.T, err)
		pids[m.ID] = pid
	}
	return pids
}

// Changed returns the members whose node has a new process.
func Changed(before, now map[string]int) (ids []string) {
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

// LetGo releases it.
func (b *Box) LetGo(m *drill.Member) {
	b.T.Helper()
	Must(b.T, b.Release(m))
}

// HoldAll makes every manager wait when it reaches a step; "" releases them all.
func (b *Box) HoldAll(step string) {
	b.T.Helper()
	for _, m := range b.Members {
		if step == "" {
			b.LetGo(m)
		} else {
			b.HoldAt(m, step)
		}
	}
}

// Eventually calls the function of that name.
func (b *Box) Eventually(d time.Duration, what string, f func(context.Context) error) time.Duration {
	b.T.Helper()
	return Eventually(b.T, d, what, f)
}
