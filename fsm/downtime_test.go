package fsm

import (
	"errors"
	"testing"
)

func TestRelaysAndProducersNeverShareACluster(t *testing.T) {
	relay := member("r", 0)
	relay.Relay, relay.EntryVersion = true, EntryVersion
	founding := SetCluster{Cluster{Name: "demo", NoProducer: true, Slots: DefaultSlots}}
	relays := must(t, New(), founding, PutMember{relay})
	for name, c := range map[string]struct {
		on   *State
		do   Command
		want error
	}{
		"a relay joins producers": {withoutLease(t), PutMember{relay}, ErrConfig},
		"a producer joins relays": {relays, PutMember{member("a", 0)}, ErrConfig},
		"producers become relays": {withoutLease(t), founding, ErrConfig},
		"relays become producers": {relays, SetCluster{withoutLease(t).Cluster}, ErrConfig},
		"a relay gets the lease":  {relays, grantOf(1, "r", relay.Incarnation, 100, 103, "first"), ErrHolder},
	} {
		if _, got := c.on.Apply(stamp(c.on, c.do)); !errors.Is(got.Err, c.want) {
			t.Errorf("%s: got %v, want %v", name, got.Err, c.want)
		}
	}
}

func TestConsentToDowntimeEndsWithASecondNode(t *testing.T) {
	one := must(t, New(), SetCluster{withoutLease(t).Cluster}, PutMember{member("a", 0)})
	two := must(t, one, PutMember{member("b", 0)})
	for _, c := range []struct {
		on            *State
		consent, want bool
	}{{one, true, true}, {one, false, false}, {two, true, false}} {
		if got := c.on.MayInterrupt(Operation{Roll: &Roll{Downtime: c.consent}}); got != c.want {
			t.Errorf("with %d nodes and consent %v: got %v, want %v", len(c.on.Members), c.consent, got, c.want)
		}
	}
}
