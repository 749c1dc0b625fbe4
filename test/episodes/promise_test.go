package episodes

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"roundtable/api/alert"
	"roundtable/chain"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var hostLosses = flag.Int("host-losses", 10, "how many episodes TestOKMeansThatAnyHostMayDie plays")

// noticeTime is how long status may take to notice a weakness. nodeos gives a silent peer up within 30 s.
const noticeTime = 36 * time.Second

// weaknesses cost no slot while all hosts live. Each gets the hosts with the holder first, and returns its repair.
var weaknesses = map[string]func(c *cluster, h []*host) (repair func()){
	"the holder has no outside peer": func(c *cluster, h []*host) func() { return c.sever(c.Rest(), h[0]) },
	"a standby has no outside peer":  func(c *cluster, h []*host) func() { return c.sever(c.Rest(), h[1]) },
	"the third has no outside peer":  func(c *cluster, h []*host) func() { return c.sever(c.Rest(), h[2]) },
	"the others cannot talk":         func(c *cluster, h []*host) func() { return c.sever(h[1].Member, h[2]) },
	"the holder cannot reach one":    func(c *cluster, h []*host) func() { return c.sever(h[0].Member, h[2]) },
	"a standby's node hangs":         func(_ *cluster, h []*host) func() { return h[1].suspend(h[1].nodeProcess()) },
	"a manager hangs":                func(_ *cluster, h []*host) func() { return h[2].suspend(managerProcess) },
}

func (c *cluster) sever(m *drill.Member, h *host) (repair func()) {
	c.must(c.Cut(m, h.Member))
	c.must(c.Cut(h.Member, m))
	return func() { c.must(c.HealPair(m, h.Member)) }
}

func (h *host) suspend(process string) (resume func()) {
	h.signal(process, syscall.SIGSTOP)
	return func() { h.signal(process, syscall.SIGCONT) }
}

// TestOKMeansThatAnyHostMayDie plants weaknesses, repairs only as many as it takes for status to say ok, and then cuts
// the power of a host.
func TestOKMeansThatAnyHostMayDie(t *testing.T) {
	requireHosts(t)
	first := kit.Seed(t)
	for _, i := range kit.SampleRange(t, "host losses", *hostLosses) {
		n := first + uint64(i)
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(n, 1))
			c := startCluster(t, append(pick(r, nil, nil, shape{withWitness}), noSnapshots))
			planted := drawWeaknesses(r)
			left := c.weaken(planted)
			hosts := c.holderFirst()
			victim := hosts[pick(r, 0, 0, 0, 1, 2)]
			missed := c.missedWithout(victim)
			t.Logf("planted %q; ok with %q; holder %s; the loss of %s cost %d slots", planted, left, hosts[0].ID, victim.ID, missed)
			if c.checkSafety(); missed > chain.WindowSlots || len(c.complaints) > 0 {
				t.Errorf("got %d missed slots and the complaints %q, want at most one window and none", missed, c.complaints)
			}
		})
	}
}

// drawWeaknesses favors lost peers, which are harmless one by one.
func drawWeaknesses(r *rand.Rand) []string {
	all := slices.Sorted(maps.Keys(weaknesses))
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return pick(r, all[:2], all[:2], []string{"a standby has no outside peer", "the third has no outside peer"})
}

func (c *cluster) holderFirst() []*host {
	holder := c.view.Load().Lease.Holder
	i := slices.IndexFunc(c.hosts, func(h *host) bool { return h.ID == holder })
	return append([]*host{c.hosts[i]}, without(c.hosts, i)...)
}

// weaken plants weaknesses, and returns those with which some member's status is ok.
func (c *cluster) weaken(names []string) []string {
	var repairs []func()
	c.weakened = true
	hosts := c.holderFirst()
	for _, name := range names {
		c.story.Print("WEAKNESS ", name)
		repairs = append(repairs, weaknesses[name](c, hosts))
	}
	time.Sleep(noticeTime)
	for wait := time.Second; len(names) > 0; wait = noticeTime {
		if c.within(wait, c.saysOK) {
			return names
		}
		c.story.Print("REPAIR ", names[0])
		repairs[0]()
		time.Sleep(2 * time.Second) // a manager that hung first reads the reports from before the other weakness showed
		names, repairs = names[1:], repairs[1:]
	}
	c.requireSound()
	return nil
}

// saysOK overlooks alerts about the past, which would be gone if the test waited.
func (c *cluster) saysOK() bool {
	return slices.ContainsFunc(c.hosts, func(h *host) bool {
		o, err := h.overview()
		return err == nil && alert.AllWell(slices.DeleteFunc(o.Alerts, c.isRecord))
	})
}

// missedWithout cuts a host's power, and counts our slots of the next two rounds that the rest of the chain lacks.
func (c *cluster) missedWithout(h *host) int {
	const rounds = 2
	h.mu.Lock()
	defer h.mu.Unlock()
	c.story.Print("POWER OFF ", h.ID)
	h.faulty.Store(true)
	first := drill.SlotNow()
	last := first + uint64(rounds*len(c.Schedule())*chain.WindowSlots) - 1
	h.powerOff()
	box.AwaitSlot(last + chain.WindowSlots/2)
	blocks, err := drill.ReadChain(c.T.Context(), c.Rest().Client(), c.Rest().NodeHTTP(), 2)
	box.Must(c.T, err)
	_, missed := drill.Missed(blocks, c.Schedule(), []string{c.Producer}, first, last)
	return len(missed)
}
