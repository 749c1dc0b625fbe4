package control

import (
	"testing"

	"roundtable/fsm"
)

func TestUnconfirmedMemberIsUnfit(t *testing.T) {
	s, peers := world()
	b := s.Members["b"]
	b.Nonvoter = true
	s.Members["b"] = b
	for actor, fit := range map[string]bool{"local:0": true, "token:alice": false} {
		s.Invites = map[string]fsm.Invite{"i": {Member: "b", Actor: actor, Used: 1}}
		if why := Unfit(s, "b", peers["b"], 101, testNow, true); (why == "") != fit {
			t.Errorf("invited by %s: %q", actor, why)
		}
	}
}
