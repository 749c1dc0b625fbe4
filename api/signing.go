package api

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/cluster/health"
)

var keyStates = map[health.KeyState]string{
	health.KeyMissing: "missing", health.KeyLoaded: "needs_restart", health.KeyReady: "ready", health.KeyRetained: "retained",
}

// signers returns the ids of the members that have a node.
func (v sight) signers() []string {
	return slices.DeleteFunc(v.state.MemberIDs(), func(id string) bool { return v.state.Members[id].Witness })
}

// signingOf returns a member's report; it is zero unless the member is alive.
func (v sight) signingOf(id string) health.Signing {
	if p := v.peers[id]; p.Alive {
		return p.Report.Signing
	}
	return health.Signing{}
}

// reportedKeys merges the members' reports, wanted keys first. A key is wanted as long as any member's node says so.
func (v sight) reportedKeys() (keys []health.SigningKey) {
	for _, id := range v.signers() {
		for _, k := range v.signingOf(id).Keys {
			i := indexOfKey(keys, k.ID)
			if i < 0 {
				i, keys = len(keys), append(keys, health.SigningKey{ID: k.ID})
			}
			keys[i].Public, keys[i].Wanted = cmp.Or(keys[i].Public, k.Public), keys[i].Wanted|k.Wanted
		}
	}
	slices.SortStableFunc(keys, func(a, b health.SigningKey) int { // by the lowest bit; none wraps around to the end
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

// keyState names what a member can do with a key.
func (v sight) keyState(member, keyID string) string {
	r := v.signingOf(member)
	if i := indexOfKey(r.Keys, keyID); i >= 0 {
		return cmp.Or(keyStates[r.Keys[i].State], "unknown")
	}
	if len(r.Keys) == 0 || r.More {
		return "unknown"
	}
	return keyStates[health.KeyMissing]
}

func (v sight) signing() *Signing {
	signers := v.signers()
	s := &Signing{Keys: []SigningKey{}, LastRefusal: v.lastRefusal()}
	s.Known = slices.ContainsFunc(signers, func(id string) bool { return v.signingOf(id).Known })
	for _, k := range v.reportedKeys() {
		key := SigningKey{Key: k.Public, WantedBy: k.Wanted.Names(), Ready: true, Members: map[string]string{}}
		for _, id := range signers {
			state := v.keyState(id, k.ID)
			key.Members[id] = state
			key.Ready = key.Ready && (state == keyStates[health.KeyReady] || state == keyStates[health.KeyRetained])
		}
		s.Keys = append(s.Keys, key)
	}
	return s
}

// lastRefusal returns the newest recent refusal of any member's gate, or nil.
func (v sight) lastRefusal() (last *GateRefusal) {
	newest := v.now.Add(-recent).UnixMilli()
	for _, id := range v.signers() {
		if r := v.peers[id].Report.Signing.Refusal; r.At > newest {
			newest, last = r.At, &GateRefusal{Member: id, Reason: r.Reason, Detail: r.Detail, At: stamp(r.At)}
		}
	}
	return last
}

// refusalNote is what the alert about missed slots adds on the last refusal; "" if there was none.
func (v sight) refusalNote() string {
	if r := v.lastRefusal(); r != nil {
		return "; " + r.String()
	}
	return ""
}

// signingAlarms report members that could not sign for a coming schedule, and changes of a key file that were not taken.
// A member that cannot sign for the active schedule is unfit, which has an alert of its own.
func (v sight) signingAlarms(say sayer) {
	signers, keys := v.signers(), v.reportedKeys()
	const imminent = health.StagePending | health.StageProposed
	covered := slices.ContainsFunc(signers, func(id string) bool { // one that does not say may well have the key
		return v.peers[id].Alive && v.signingOf(id).Unmet&imminent == 0
	})
	for _, id := range signers {
		r := v.signingOf(id)
		var lacking []string
		for _, k := range keys {
			switch state := v.keyState(id, k.ID); {
			case state == keyStates[health.KeyRetained]:
				say(keyRetained, "%s was removed from the key file of member %s, which keeps it %s", k.Public, id, whyRetained(k)).
					of(id).about(k.Public)
			case k.Wanted&r.Unmet == 0:
			case state == keyStates[health.KeyLoaded]:
				lacking = append(lacking, "its nodeos needs a restart to use "+k.Public)
			case state == keyStates[health.KeyMissing]:
				lacking = append(lacking, "its signer does not have "+k.Public)
			}
		}
		if r.Unmet != 0 && r.Unmet&health.StageActive == 0 {
			d := say(keyMissing, "member %s cannot sign with the key that the chain will want (%s): %s", id,
				strings.Join(r.Unmet.Names(), ", "), cmp.Or(strings.Join(lacking, "; "), "it has too few of the keys")).of(id)
			if !covered {
				d.severity(Critical)
			}
		}
		if r.Problem != "" {
			say(keyFileProblem, "member %s keeps the keys that it has in memory: %s", id, r.Problem).of(id)
		}
	}
}

func whyRetained(k health.SigningKey) string {
	if k.Wanted == 0 {
		return "until the chain has shown that it is not needed"
	}
	return "as long as the chain wants it (" + strings.Join(k.Wanted.Names(), ", ") + ")"
}
