package fsm

import (
	"fmt"
	"slices"
	"testing"
)

func withP2P(id, address string, version uint32) PutMember {
	m := member(id, 0)
	m.P2P = address
	m.EntryVersion = version
	return PutMember{m}
}

func TestTheAddressesThatMembersLeaveAreRemembered(t *testing.T) {
	for _, version := range []uint32{formerPeersSince - 1, formerPeersSince} {
		s := must(t, New(), withP2P("a", "a:1", version))
		s = must(t, s, withP2P("b", "b:1", version))
		recovered := s.Recovered(Recovery{By: "a", Lost: []string{"b"}, At: 1000})
		for name, c := range map[string]struct {
			got  *State
			want []string
		}{
			"restarted":           {must(t, s, withP2P("b", "b:1", version)), nil},
			"moved":               {must(t, s, withP2P("b", "new:1", version)), []string{"b:1"}},
			"now a witness":       {must(t, s, withP2P("b", "", version)), []string{"b:1"}},
			"removed":             {must(t, s, RemoveMember{ID: "b", Ban: true}), []string{"b:1"}},
			"lost, and back":      {must(t, recovered, withP2P("b", "b:1", version)), nil},
			"lost, and replaced":  {must(t, recovered, withP2P("b", "new:1", version)), []string{"b:1"}},
			"moved and downgrade": {must(t, s, withP2P("b", "new:1", formerPeersSince-1)), nil},
		} {
			if version < formerPeersSince {
				c.want = nil // an older program could not read the state
			}
			if !slices.Equal(c.got.FormerPeers, c.want) || (c.got.Level == formerPeersSince) != (c.want != nil) {
				t.Errorf("%s at version %d: got %v at level %d, want %v", name, version, c.got.FormerPeers, c.got.Level, c.want)
			}
		}
	}
}

func TestFormerAddressesAreBounded(t *testing.T) {
	s := New()
	for i := range maxFormerPeers + 2 {
		s = must(t, s, withP2P("a", fmt.Sprint("a:", i), EntryVersion))
	}
	if len(s.FormerPeers) != maxFormerPeers || s.FormerPeers[0] != "a:1" {
		t.Errorf("got %d addresses from %s on, want the newest %d", len(s.FormerPeers), s.FormerPeers[0], maxFormerPeers)
	}
}
