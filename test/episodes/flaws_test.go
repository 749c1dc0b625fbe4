package episodes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/setup"
)

// The kinds of change that pass the health check, and then crash the node after every start.
const (
	late     = "late"     // by its own fault
	killed   = "killed"   // by the host, as for lack of memory
	produces = "produces" // by its own fault, as soon as it has signed a block
)

func isFlawed(kind string) bool { return kind == late || kind == killed || kind == produces }

// minReady is the clusters' upgrade.min_ready. It exceeds crashDelay by more than a busy machine is late.
const minReady = 20 * time.Second

// crashDelay is how long a node with a flaw runs after its first answer.
func (c *cluster) crashDelay() time.Duration {
	if c.shape.has(defaultWait) {
		return 3 * time.Minute
	}
	return 8 * time.Second
}

// A flaw is a fault that lasts: a version or a configuration that crashes late, and leaves a dirty state.
type flaw struct {
	step      step
	mark      string // the version's tag, or a line of config.ini
	added     time.Time
	crashes   atomic.Int32
	withdrawn map[*host]time.Time // from then on, the node may not start with it; only for the test's own goroutine
}

func (f *flaw) isVersion() bool { return f.step.verb == "upgrade" }

func (f *flaw) signal() syscall.Signal {
	switch {
	case slices.Contains(f.step.args, killed):
		return syscall.SIGKILL
	case f.isVersion():
		return syscall.SIGSEGV
	}
	return syscall.SIGABRT
}

// addFlaw makes nodes crash that have a version or a line. It replaces an earlier flaw of that version.
func (c *cluster) addFlaw(s step, mark string) *flaw {
	c.mu.Lock()
	defer c.mu.Unlock()
	f := &flaw{step: s, mark: mark, added: time.Now(), withdrawn: map[*host]time.Time{}}
	c.flaws = append(slices.DeleteFunc(c.flaws, func(old *flaw) bool { return old.mark == mark }), f)
	return f
}

func (c *cluster) allFlaws() []*flaw {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.flaws)
}

// newFlaws returns those of this episode.
func (e *episode) newFlaws() []*flaw {
	return slices.DeleteFunc(e.allFlaws(), func(f *flaw) bool { return f.added.Before(e.began) })
}

// flawOf returns nil for a node that will not crash.
func (c *cluster) flawOf(s start) *flaw {
	for _, f := range c.allFlaws() {
		if s.has(f.mark) {
			return f
		}
	}
	return nil
}

// needsProduction reports whether the flaw shows only in a node that signs. Without a producer, it is like late.
func (c *cluster) needsProduction(f *flaw) bool {
	return slices.Contains(f.step.args, produces) && !c.shape.has(noProducer)
}

// ledgerSize grows with each block that the host's node signs.
func (h *host) ledgerSize() int64 {
	info, err := os.Stat(filepath.Join(h.Home, filepath.Base(h.cluster.Ledgers())))
	if err != nil {
		return 0 // it has signed nothing yet
	}
	return info.Size()
}

// strike crashes a node of the host that has a flaw.
func (h *host) strike(pid int, f *flaw) {
	c := h.cluster
	if syscall.Kill(pid, f.signal()) == nil {
		c.story.Printf("  CRASH on %s, of %q: %s", h.ID, f.step.text, f.signal())
		f.crashes.Add(1)
		h.nodeCrashes.Add(1)
		c.tally.Load().addCrash(h, f)
	}
}

// editWithFlaw adds a flaw to every nodeos.ini. The operator takes it out when status has reported it, and the nodes
// have gone back by themselves.
func (e *episode) editWithFlaw(s step, line string) {
	f := e.addFlaw(s, line)
	together(e.nodes, func(h *host) {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.saveINI(line)
	})
	inFile := func(h *host) bool {
		text, err := os.ReadFile(h.iniFile())
		e.must(err)
		return strings.Contains(setup.Tidy(string(text)), line)
	}
	reports := func(a wire.Alert) bool {
		return a.Code == wire.AlertConfigurationFailed && a.Subject != "overlay" ||
			a.Code == alertCrashLoop && e.mayTakeEveryNode(f)
	}
	if !e.within(3*patience+e.crashDelay(), func() bool {
		view := e.view.Load()
		wentBack := len(view.Operations) == 0 && !slices.ContainsFunc(e.nodes, func(h *host) bool { return h.runs().has(line) })
		return !slices.ContainsFunc(e.nodes, inFile) ||
			f.crashes.Load() > 0 && slices.ContainsFunc(view.Alerts, reports) && (wentBack || e.mayTakeEveryNode(f))
	}) {
		e.complain("stuck: the nodes have not refused %q: %s", s.text, summarize(*e.view.Load()))
	}
	together(e.nodes, func(h *host) {
		h.mu.Lock()
		defer h.mu.Unlock()
		if inFile(h) {
			h.saveINI(h.edit.Load().(string))
		}
	})
}

// lastTaken returns the node that got a flaw last, of those that may produce. It is nil while one of them is untouched.
func (c *cluster) lastTaken(f *flaw) (last *host, at time.Time) {
	for _, h := range c.nodes {
		if slices.Contains(c.Readers, h.Member) {
			continue
		}
		times := h.startsWith(f.mark, f.added)
		if len(times) == 0 {
			return nil, time.Time{}
		}
		if first := slices.MinFunc(times, time.Time.Compare); first.After(at) {
			last, at = h, first
		}
	}
	return last, at
}

// mayTakeEveryNode reports whether every node got a flaw in a way that the manual allows: by a hard fork, or because
// the episode had taken the last good node out of service. A start of the service also adopts what is in the files.
func (c *cluster) mayTakeEveryNode(f *flaw) bool {
	last, at := c.lastTaken(f)
	return last != nil && (slices.Contains(f.step.args, "--hard-fork") || c.tally.Load().wasUpsetBefore(last, at))
}

// sparedInTurn reports whether an overlay has met a flaw in the files, and the nodes never all had the flaw at
// once. A new overlay makes another configuration of a file that has failed, and its rollout may spare another node.
func (e *episode) sparedInTurn(f *flaw) bool {
	if f.step.verb != "edit" || !slices.ContainsFunc(e.steps, func(s step) bool { return s.verb == "overlay" }) {
		return false
	}
	var nodes [][]start
	for _, h := range e.nodes {
		if !slices.Contains(e.Readers, h.Member) {
			nodes = append(nodes, h.starts())
		}
	}
	return !allHadAtOnce(nodes, f.mark)
}

// withdrawFlaws notes that the remedy for some of this episode's flaws has been applied.
func (e *episode) withdrawFlaws(cured func(*flaw, *host) bool) {
	for _, f := range e.newFlaws() {
		for _, h := range e.nodes {
			if f.withdrawn[h].IsZero() && cured(f, h) {
				f.withdrawn[h] = time.Now()
			}
		}
	}
}

// checkFlaws checks that this episode's flaws have spared a node, and that no flaw has come back.
func (e *episode) checkFlaws() {
	for _, f := range e.newFlaws() {
		if last, at := e.lastTaken(f); last != nil && !e.mayTakeEveryNode(f) && !e.sparedInTurn(f) {
			e.complain("no node was spared: %q took the last good one, %s, at %s", f.step.text, last.ID, clockTime(at))
		}
		if len(e.steps) == 1 && f.crashes.Load() == 0 {
			e.complain("no crash: %q has not kept any node running for %s", f.step.text, e.crashDelay())
		}
	}
	for _, f := range e.allFlaws() {
		for _, a := range e.view.Load().Alerts { // those that are excused, whose hints nobody has followed
			if m := upgradeHint.FindStringSubmatch(hintOf(a)); m != nil && m[1] == f.mark && f.crashes.Load() > 0 {
				e.complain("bad hint: %q of the alert %s names the version that has crashed", a.Hint, a.Code)
			}
		}
		for h, at := range f.withdrawn {
			if times := h.startsWith(f.mark, at); len(times) > 0 {
				e.complain("relapse: %s was started with %q at %s, after the remedy at %s",
					h.ID, f.step.text, clockTime(times[0]), clockTime(at))
			}
		}
	}
}

func clockTime(t time.Time) string { return t.UTC().Format(time.TimeOnly) }

// watchProduction returns a check that flaws have cost at most one window, unless another step may have cost slots.
func (e *episode) watchProduction() (check func()) {
	from, first := e.head(), drill.SlotNow()
	return func() {
		others := slices.DeleteFunc(slices.Clone(e.steps), step.isFlawed)
		if len(e.newFlaws()) == 0 || e.shape.has(noProducer) || others.mayCause(wire.AlertSlotsMissed) {
			return
		}
		last := drill.SlotNow() - chain.WindowSlots // newer blocks may be on their way
		blocks, err := drill.ReadChain(e.T.Context(), e.Rest().Client(), e.Rest().NodeHTTP(), from)
		box.Must(e.T, err)
		due, missed := drill.Missed(blocks, e.Schedule(), []string{e.Producer}, first, last)
		e.story.Printf("missed %d of %d slots", len(missed), due)
		if len(missed) > chain.WindowSlots && len(box.Unexcused(e.T, missed)) > chain.WindowSlots {
			e.complain("production: got %d missed slots of %d, want at most one window", len(missed), due)
		}
	}
}
