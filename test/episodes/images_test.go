package episodes

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"roundtable/drill"
	"roundtable/test/kit"
)

// An image is a copy of a host's disks. The log and the ledger of signatures are not on them: see mountDisks.
type image struct {
	folder string
	edit   any       // host.edit
	taken  time.Time // when the host went on
}

// together runs f for all hosts at once, and waits for it.
func together(hosts []*host, f func(*host)) {
	var wg sync.WaitGroup
	for _, h := range hosts {
		wg.Go(func() { f(h) })
	}
	wg.Wait()
}

// chooseWithoutImage returns a host without an image for each of the roles, or all such hosts, in the cluster's order.
// If the host with a role is taken, the next free one stands in.
func (e *episode) chooseWithoutImage(roles string) []*host {
	hosts := slices.DeleteFunc(slices.Clone(e.hosts), func(h *host) bool { return h.image.Load() != nil })
	if roles == "all" {
		return hosts
	}
	free := hosts
	for role := range strings.SplitSeq(roles, ",") {
		if len(free) > 0 {
			free = without(free, max(0, slices.Index(free, e.choose(role))))
		}
	}
	return slices.DeleteFunc(hosts, func(h *host) bool { return slices.Contains(free, h) })
}

// takeImages copies the disks of hosts at one moment. The image of a running host is what a power loss would leave.
func (e *episode) takeImages(s step) {
	hosts := e.chooseWithoutImage(s.args[0])
	for _, h := range hosts {
		defer e.beginFault(h, s)()
	}
	halt, resume := (*host).stop, (*host).start
	if s.args[1] == "running" {
		halt = func(h *host) { h.signal(anyProcess, syscall.SIGSTOP) }
		resume = func(h *host) { h.signal(anyProcess, syscall.SIGCONT) }
	}
	together(hosts, halt)
	together(hosts, func(h *host) {
		folder := e.T.TempDir()
		e.must(runTool("cp", "-a", h.Home+"/.", folder))
		h.image.Store(&image{folder, h.edit.Load(), time.Now()})
	})
	for _, h := range hosts {
		resume(h)
	}
}

// putBack cuts the power of the hosts with an image, and starts them from it. For the given time they do not reach the
// other hosts; if all were put back, it is the last one that is cut off.
func (e *episode) putBack(s step) {
	e.awaitBonus()
	var hosts, others []*host
	for _, h := range e.hosts {
		if h.image.Load() == nil {
			others = append(others, h)
			continue
		}
		hosts = append(hosts, h)
		defer e.beginFault(h, s)()
	}
	together(hosts, (*host).powerOff)
	before, err := drill.ReadLedgers(e.Ledgers())
	e.must(err)
	for _, h := range hosts {
		age := h.restoreImage()
		if len(hosts) > 1 {
			e.lostTime.Store(max(e.lostTime.Load(), int64(age)))
		}
		hasKey := len(e.view.Load().FinalizerKeys[h.ID]) > 0
		h.putBack.Store(true)
		h.mustWarn.Store(hasKey && len(others) > 0 && age > 12*time.Second)
	}
	if after, err := drill.ReadLedgers(e.Ledgers()); err != nil || len(after) < len(before) {
		e.T.Errorf("got %d signatures and error %v after the restore, want at least %d", len(after), err, len(before))
	}
	if last := len(hosts) - 1; s.args[0] != "0" && len(others) == 0 {
		defer e.separate(hosts[:last], hosts[last:])()
	} else if s.args[0] != "0" {
		defer e.separate(hosts, others)()
	}
	for _, h := range hosts {
		h.start()
	}
	time.Sleep(seconds(s.args[0]))
}

// separate cuts the links between two groups of hosts. Both still reach the rest of the chain.
func (c *cluster) separate(left, right []*host) (heal func()) {
	eachPair := func(f func(a, b *drill.Member) error) {
		for _, a := range left {
			for _, b := range right {
				c.must(f(a.Member, b.Member))
				c.must(f(b.Member, a.Member))
			}
		}
	}
	eachPair(c.Cut)
	return func() { eachPair(c.HealPair) }
}

// restoreImage replaces all that is on the host's disks, and returns how far the host went back. The caller holds h.mu.
func (h *host) restoreImage() time.Duration {
	c, from := h.cluster, h.image.Swap(nil)
	c.must(runTool("find", "-H", h.Home, "-mindepth", "1",
		"!", "-path", h.dataDir(), "!", "-path", filepath.Dir(h.dataDir()), "-delete"))
	c.must(runTool("cp", "-a", from.folder+"/.", h.Home))
	c.must(os.RemoveAll(from.folder))
	h.edit.Store(from.edit)
	return time.Since(from.taken)
}

// mayHaveLostHistory reports whether this episode has put back enough hosts for the log to forget committed entries.
func (c *cluster) mayHaveLostHistory() bool { return c.lostTime.Load() > 0 }

// checkWarning checks that the host warned of its safety.dat only if it was put back, and always if another host knew.
func (h *host) checkWarning() {
	c, before := h.cluster, h.warnings
	h.warnings = strings.Count(kit.ReadFile(c.T, h.logFile()), "this member went back in time, and so did its safety.dat")
	switch putBack, mustWarn := h.putBack.Swap(false), h.mustWarn.Swap(false); {
	case h.warnings > before && !putBack:
		c.complain("false alarm: %s says that it went back in time", h.ID)
	case h.warnings == before && mustWarn:
		c.complain("silence: %s was put back, and did not warn of its safety.dat", h.ID)
	}
}
