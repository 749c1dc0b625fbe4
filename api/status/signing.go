package status

import (
	"cmp"
	"slices"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

var keyStateNames = map[health.KeyState]string{
	health.KeyMissing:  "missing",
	health.KeyLoaded:   "needs_restart",
	health.KeyReady:    "ready",
	health.KeyRetained: "retained",
}

// signing returns the block signing keys that the chain requires or a member has.
func (s *Snapshot) signing() *wire.Signing {
	signers := s.signers()
	view := &wire.Signing{Keys: []wire.SigningKey{}, LastRefusal: s.lastRefusal()}
	view.Known = slices.ContainsFunc(signers, func(id string) bool { return s.signingReport(id).Known })
	for _, k := range s.reportedKeys() {
		key := wire.SigningKey{Key: k.Public, WantedBy: k.Wanted.Names(), Ready: true, Members: map[string]string{}}
		for _, id := range signers {
			state, known := s.keyState(id, k.ID)
			key.Members[id] = "unknown"
			if known {
				key.Members[id] = keyStateNames[state]
			}
			key.Ready = key.Ready && known && (state == health.KeyReady || state == health.KeyRetained)
		}
		view.Keys = append(view.Keys, key)
	}
	return view
}

func (s *Snapshot) signers() []string {
	return slices.DeleteFunc(s.State.MemberIDs(), func(id string) bool { return !s.State.Members[id].MaySign() })
}

// signingReport returns what a member reports about its keys. It is zero unless the member is alive.
func (s *Snapshot) signingReport(id string) health.Signing {
	if p := s.Peers[id]; p.Alive {
		return p.Report.Signing
	}
	return health.Signing{}
}

// reportedKeys merges the members' keys, listing first those that any member reports as required by the chain.
func (s *Snapshot) reportedKeys() (keys []health.SigningKey) {
	for _, id := range s.signers() {
		for _, k := range s.signingReport(id).Keys {
			i := indexOfKey(keys, k.ID)
			if i < 0 {
				i = len(keys)
				keys = append(keys, health.SigningKey{ID: k.ID})
			}
			keys[i].Public, keys[i].Wanted = cmp.Or(keys[i].Public, k.Public), keys[i].Wanted|k.Wanted
		}
	}
	slices.SortStableFunc(keys, func(a, b health.SigningKey) int { // by Wanted's lowest set bit; 0 sorts last
		return cmp.Compare(a.Wanted&-a.Wanted-1, b.Wanted&-b.Wanted-1)
	})
	for i, k := range keys {
		keys[i].Public = cmp.Or(k.Public, "EOS"+k.ID+"...")
	}
	return keys
}

func indexOfKey(keys []health.SigningKey, id string) int {
	return slices.IndexFunc(keys, func(k health.SigningKey) bool { return k.ID == id })
}

// keyState returns the state of a key on a member. An unlisted key is missing only if the member's list is complete.
func (s *Snapshot) keyState(member, keyID string) (state health.KeyState, known bool) {
	r := s.signingReport(member)
	if i := indexOfKey(r.Keys, keyID); i >= 0 {
		_, known = keyStateNames[r.Keys[i].State] // a newer version may report other states
		return r.Keys[i].State, known
	}
	return health.KeyMissing, len(r.Keys) > 0 && !r.More
}

// lastRefusal returns the latest refusal by any member's gate within recentPeriod, or nil.
func (s *Snapshot) lastRefusal() (last *wire.GateRefusal) {
	latest := s.Now.Add(-recentPeriod).UnixMilli()
	for _, id := range s.signers() {
		if r := s.Peers[id].Report.Signing.Refusal; r.At > latest {
			latest = r.At
			last = &wire.GateRefusal{Member: id, Reason: r.Reason, Detail: r.Detail, At: wire.FormatMillis(r.At)}
		}
	}
	return last
}
