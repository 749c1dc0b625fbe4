package status

import (
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// connectedFixture has other producers, two outside peers for each node, and the CA key on every member.
func connectedFixture(t *testing.T) *fixture {
	f := newFixture(t)
	f.schedule(fsm.ProducingNow, "alice", "bob", "carol")
	f.report(func(r *health.Report) {
		r.Reach = &health.Connectivity{CAKey: new(true), Links: &health.Links{Members: nodes, Outside: []uint32{1, 2}}}
	}, f.State.MemberIDs()...)
	return f
}

func (f *fixture) reach(id string) *health.Connectivity { return f.Peers[id].Report.Reach }

func (f *fixture) setOutsidePeers(peers []uint32, ids ...string) {
	for _, id := range ids {
		f.reach(id).Links.Outside = peers
	}
}

func TestWhatIfAHostDied(t *testing.T) {
	for name, c := range map[string]struct {
		plant func(*fixture)
		want  string // the risks without the holder
	}{
		"nothing is wrong":          {func(*fixture) {}, ""},
		"one standby relays":        {func(f *fixture) { f.setOutsidePeers(nil, "b") }, ""},
		"only the holder has peers": {func(f *fixture) { f.setOutsidePeers(nil, "b", "c") }, "chain warning"},
		"all share one peer":        {func(f *fixture) { f.setOutsidePeers([]uint32{1}, nodes...) }, "chain info"},
		"no report of links":        {func(f *fixture) { f.reach("b").Links = nil }, "chain unknown"},
		"a voter is down":           {func(f *fixture) { f.down(never, "w") }, "majority warning"},
		"a voter reaches only a":    {func(f *fixture) { f.reach("w").Unreached = []string{"b", "c"} }, "majority warning"},
		"no standby is fit":         {func(f *fixture) { f.unfit("is behind", "b", "c") }, "standby warning"},
		"only the holder has a webhook": {func(f *fixture) {
			f.report(func(r *health.Report) { r.Tells = true }, "a")
		}, "notify info"},
		"the relay is on the holder's host": {func(f *fixture) {
			f.setOutsidePeers(nil, "b", "c")
			f.reach("b").Links.Hosts = []string{"a"}
		}, "chain warning"},
		"we are the only producer": {func(f *fixture) {
			f.setOutsidePeers(nil, "b", "c")
			f.schedule(fsm.ProducingNow, "alice")
		}, ""},
		"only the holder has the CA key": {func(f *fixture) {
			for id := range f.Peers {
				*f.reach(id).CAKey = id == "a"
			}
		}, "ca info"},
	} {
		f := connectedFixture(t)
		c.plant(f)
		var got []string
		for _, r := range f.risksWithout("a") {
			got = append(got, r.Need, r.Severity)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %q", name, f.risksWithout("a"), c.want)
		}
	}
}

func TestAHostThatMustNotDieIsAWarning(t *testing.T) {
	f := connectedFixture(t)
	f.want()
	f.setOutsidePeers(nil, "b", "c")
	f.keepFor(31 * time.Second)
	f.want("warning single_point_of_failure: the cluster depends on the host of a: without a, the blocks of b, c")
	f.setOutsidePeers([]uint32{1}, "b")
	f.want()
}

func TestTheLastCAKeyHasLeft(t *testing.T) {
	f := connectedFixture(t)
	for id := range f.Peers {
		*f.reach(id).CAKey = false
	}
	f.keepFor(11 * time.Second)
	f.want("warning ca_key_missing")
	f.reach("w").CAKey = nil // unknown is not "no"
	f.want()
}
