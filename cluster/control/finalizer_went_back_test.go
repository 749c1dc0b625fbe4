package control

import (
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/cluster/health"
)

// imagedCluster has the members a and b with finalizer keys, and the witness c. Their homes can be copied and put back.
type imagedCluster struct {
	t        *testing.T
	group    *group
	slot     chain.Slot
	node     *nodeos // what all nodes see
	running  map[string]*timelineController
	homes    map[string][]byte
	recorded chain.Slot // the last vote in safety.dat
	full     bool       // no home can be written
	stalled  bool       // no block becomes final
}

func newImagedCluster(t *testing.T) *imagedCluster {
	c := &imagedCluster{t: t, group: newGroup(world()), slot: 1000, node: newNodeos()}
	c.running, c.homes = map[string]*timelineController{}, map[string][]byte{}
	c.node.Info.Finalizers = []string{"key"}
	c.start("a", "b", "c")
	c.run(time.Minute)
	return c
}

// start replaces the members' processes without notice.
func (c *imagedCluster) start(ids ...string) {
	for _, id := range ids {
		conf := Config{Record: c.group.State.Members[id], Cluster: c.group}
		conf.Now = func() time.Time { return time.UnixMilli(c.slot.UnixMilli()) }
		conf.Record.Witness = id == "c"
		if conf.Record.HasNode() {
			conf.Node = c.node
		}
		m := &timelineController{Manager: newTestManager(c.t, conf), recordedVote: func(string) chain.Slot { return c.recorded }}
		m.save = func(record []byte) error {
			if c.full {
				return syscall.ENOSPC
			}
			c.homes[id] = record
			return nil
		}
		m.load(c.homes[id])
		c.running[id] = m
		delete(c.group.Reports, id)
	}
}

func (c *imagedCluster) run(d time.Duration) {
	for range d / reportInterval {
		if c.slot++; !c.stalled {
			c.node.Info.FinalSlot = c.slot - 2
		}
		for _, id := range slices.Sorted(maps.Keys(c.running)) {
			s, _ := c.group.View()
			if _, err := c.running[id].Reconcile(c.t.Context(), s); err != nil {
				c.t.Fatal(err)
			}
			c.group.Reports[id] = health.Peer{Alive: true, Report: c.running[id].report(s)}
		}
	}
}

// image copies the members' homes, and lets two minutes pass. putBack restores the copies and starts the members.
func (c *imagedCluster) image(ids ...string) (putBack func()) {
	copies := maps.Clone(c.homes)
	c.run(2 * time.Minute)
	return func() {
		for _, id := range ids {
			c.homes[id] = copies[id]
		}
		c.start(ids...)
	}
}

func (c *imagedCluster) wantWentBack(want string) {
	c.t.Helper()
	got := slices.DeleteFunc(c.group.State.MemberIDs(), func(id string) bool {
		return !c.group.Reports[id].Report.Finality.WentBack
	})
	if !slices.Equal(got, strings.Fields(want)) {
		c.t.Fatalf("got %q as the members that went back, want %q", got, want)
	}
}

func TestWhoWentBack(t *testing.T) {
	// voted leaves only the chain as evidence. The ages are those of the last vote there and in safety.dat, in seconds.
	voted := func(onChain, recorded chain.Slot) func(*imagedCluster) {
		return func(c *imagedCluster) {
			c.image("a", "b", "c")()
			delete(c.running, "b")
			c.node.Info.Votes = Votes{Key: "key", Own: c.slot - onChain*slotsPerSecond}
			c.recorded = c.slot - recorded*slotsPerSecond
		}
	}
	for _, test := range []struct {
		name, want string
		play       func(*imagedCluster)
	}{
		{"one host", "a", func(c *imagedCluster) { c.image("a")() }},
		{"a host whose node starts late", "a", func(c *imagedCluster) {
			c.image("a")()
			c.node.Info.Finalizers = nil
			c.run(time.Second)
			c.node.Info.Finalizers = []string{"key"}
		}},
		{"all but the witness", "a b", func(c *imagedCluster) { c.image("a", "b")() }},
		{"one host while the others restart", "a", func(c *imagedCluster) { c.image("a")(); c.start("b", "c") }},
		{"all hosts, to different moments", "a", func(c *imagedCluster) {
			putBack := c.image("a")
			c.image("b", "c")()
			putBack()
		}},
		{"a host that restarts before it meets the others", "a", func(c *imagedCluster) {
			putBack := c.image("a")
			clear(c.running)
			putBack()
			c.run(time.Minute)
			c.start("a", "b", "c")
		}},
		{"an image with the memory", "a", func(c *imagedCluster) {
			runs := slices.Clone(c.running["a"].record.Runs)
			c.run(time.Minute)
			c.running["a"].record.Runs = runs
		}},
		{"the same image twice", "a", func(c *imagedCluster) {
			putBack := c.image("a")
			putBack()
			c.run(time.Minute)
			putBack()
		}},
		{"a forgotten vote on the chain", "a", voted(60, 120)},
		{"a node that voted without its manager", "", voted(60, 60)},
		{"a new vote for a block from before the start", "", voted(29, 120)},
		{"a power loss that cost safety.dat its last votes", "", voted(120, 180)},
		{"a restart", "", func(c *imagedCluster) { c.start("a") }},
		{"a power loss of all hosts", "", func(c *imagedCluster) { c.slot += 1000; c.start("a", "b", "c") }},
		{"a freeze", "", func(c *imagedCluster) { c.slot += 1000 }},
		{"a clock that was set back", "", func(c *imagedCluster) { c.slot -= 60; c.start("a") }},
		{"a new home under an old name", "", func(c *imagedCluster) { delete(c.homes, "a"); c.start("a") }},
		{"a damaged record", "", func(c *imagedCluster) { c.homes["a"] = c.homes["a"][:20]; c.start("a") }},
		{"a restart after a full disk", "", func(c *imagedCluster) {
			c.full = true
			c.run(time.Minute)
			c.full = false
			c.start("a")
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newImagedCluster(t)
			test.play(c)
			c.run(10 * time.Second)
			c.wantWentBack(test.want)
			c.run(30 * time.Second)
			c.wantWentBack("")
		})
	}
}

func TestWentBackEndsOnlyWithFinality(t *testing.T) {
	c := newImagedCluster(t)
	c.image("a")()
	c.stalled = true
	c.run(5 * time.Minute)
	c.wantWentBack("a")
	c.start("a", "b", "c")
	c.run(5 * time.Minute)
	c.wantWentBack("a")

	c.stalled = false
	c.run(time.Second)
	c.start("a")
	c.run(5 * time.Second)
	c.wantWentBack("")

	var alarms []string
	for _, e := range c.group.State.History {
		if e.Kind == "alarm.finality" {
			alarms = append(alarms, e.Subject+" "+e.Text)
		}
	}
	if len(alarms) != 1 || !strings.HasPrefix(alarms[0], "a went back in time") {
		t.Errorf("got the alarms %q, want one that a went back in time", alarms)
	}
}

func TestAHostThatStartsAwaitsAFinalBlock(t *testing.T) {
	for _, test := range []struct {
		name                 string
		manager, node, final chain.Slot
		want                 bool
	}{
		{"both have started", 100, 101, 100, false},
		{"a later block is final", 100, 101, 102, true},
		{"only the manager has restarted", 100, 10, 90, true},
		{"only the node has restarted", 10, 100, 90, true},
	} {
		m := newTestManager(t, Config{})
		m.started = test.manager
		n := NodeView{Finalizers: []string{"key"}, Started: time.UnixMilli(test.node.UnixMilli()), FinalSlot: test.final}
		if got := m.finality(n).MayTakeVote(); got != test.want {
			t.Errorf("%s: got MayTakeVote %v, want %v", test.name, got, test.want)
		}
	}
}

func TestVoteAvoidsAnOldRecord(t *testing.T) {
	e := newElectorate(t)
	e.peer("a", func(p *health.Peer) { p.Report.Finality.WentBack = true })
	e.peer("c", func(p *health.Peer) { p.Report.Finality.AwaitsFinal = true })
	e.kill("b")
	e.run(time.Minute)
	e.wantSent()
	if got := e.reported().Trouble; !strings.Contains(got, errUnsafeSuccessor.Error()) {
		t.Errorf("got the reason %q, want %q", got, errUnsafeSuccessor)
	}
	e.peer("c", func(p *health.Peer) { p.Report.Finality.AwaitsFinal = false })
	e.run(time.Second)
	e.wantSent("key-c")
}
