package node

import (
	"encoding/json"
	"maps"
	"testing"

	"roundtable/chain"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
)

// TestRefusals parses every reason that nodeos logs for not producing.
func TestRefusals(t *testing.T) {
	slot := slotOf(t, "2026-12-20T15:53:53.000")
	for _, c := range []struct {
		message, reason string
		slot            chain.Slot
		pause           VotePause
	}{
		{"stale production not enabled, block 2026-12-20T15:53:53.000", "stale production not enabled", slot, NoVotePause},
		{`I don't have any private keys relevant to authority: [0,{"threshold":1,"keys":[]}], block 2026-12-20T15:53:53.000`,
			`I don't have any private keys relevant to authority: [0,{"threshold":1,"keys":[]}]`, slot, NoVotePause},
		{"production is explicitly paused, block 2026-12-20T15:53:53.000", "production is explicitly paused", slot, NoVotePause},
		{"the irreversible block is too old [age:31s, max:30s], block 2026-12-20T15:53:53.000", "the irreversible block is too old [age:31s, max:30s]", slot, NoVotePause},
		{"no recent votes received from configured producer, block 2026-12-20T15:53:53.000, last producer vote 2026-12-20T15:53:44.758, conflict block 2026-12-20T15:53:46.134",
			"no recent votes received from configured producer", slot, OwnVotes},
		{"no recent votes received from others, block 2026-12-20T15:53:53.000, other votes 2026-12-20T15:53:44.758, conflict block 2026-12-20T15:53:46.134",
			"no recent votes received from others", slot, OthersVotes},
		{"no recent votes, block 2026-12-20T15:53:53.000, last producer vote 2026-12-20T15:53:44.758, conflict block 2026-12-20T15:53:46.134, " +
			"other votes 2026-12-20T15:53:44.758, conflict block 2026-12-20T15:53:46.134", "no recent votes", slot, OwnAndOthers},
		{"max-reversible-blocks 3600 reached, head 4000, lib 300, block 2026-12-20T15:53:53.000", "max-reversible-blocks 3600 reached, head 4000, lib 300", slot, NoVotePause},
		{`"eosio" signed a block at a higher block number (12) than the current fork's head (11)`, `"eosio" signed a block at a higher block number (12) than the current fork's head (11)`, 0, NoVotePause},
		{`"eosio" signed a block at the next block time or later (2026-12-20T15:53:53.000) than the pending block time (2026-12-20T15:53:52.500)`,
			`"eosio" signed a block at the next block time or later (2026-12-20T15:53:53.000) than the pending block time (2026-12-20T15:53:52.500)`, 0, NoVotePause},
	} {
		e, ok := nodelog.ParseEvent("Not producing block because " + c.message)
		if !ok || e.Kind != nodelog.EventNotProducing || e.Reason != c.reason || e.Block.Slot != c.slot {
			t.Errorf("%s: %v %+v", c.message, ok, e)
		}
		if got := pauseOf(e.Reason); got != c.pause {
			t.Errorf("%s: pause %d, want %d", c.message, got, c.pause)
		}
	}
}

func TestVotesOf(t *testing.T) {
	read := func(text string) Votes {
		var f nodeapi.Finalizers
		if err := json.Unmarshal([]byte(text), &f); err != nil {
			t.Fatal(err)
		}
		return votesOf(f, []string{"eosio"}, "")
	}
	const ours, other = `{"description":"eosio","weight":1,"public_key":"PUB_BLS_a"}`, `{"description":"prodbbbb","weight":1,"public_key":"PUB_BLS_b"}`
	vote := func(name, at string) string {
		return `{"description":"` + name + `","public_key":"x","is_vote_strong":true,"voted_for_block_num":9,"voted_for_block_timestamp":"` + at + `"}`
	}
	for _, c := range []struct {
		name, text string
		want       Votes
	}{
		{"before Savanna", `{"active_finalizer_policy":null,"pending_finalizer_policy":null,"last_tracked_votes":[]}`, Votes{}},
		{"ours is behind", `{"active_finalizer_policy":{"generation":1,"threshold":1,"finalizers":[` + ours + `,` + other + `]},"last_tracked_votes":[` +
			vote("eosio", "2026-12-20T15:53:44.500") + `,` + vote("prodbbbb", "2026-12-20T15:53:53.000") + `]}`,
			Votes{Key: "PUB_BLS_a", HasOthers: true, Own: slotOf(t, "2026-12-20T15:53:44.500"), Others: slotOf(t, "2026-12-20T15:53:53.000")}},
		{"alone, just started", `{"active_finalizer_policy":{"finalizers":[` + ours + `]},"last_tracked_votes":[]}`, Votes{Key: "PUB_BLS_a"}},
		{"another key comes", `{"active_finalizer_policy":{"finalizers":[` + ours + `]},"pending_finalizer_policy":{"finalizers":[{"description":"eosio","public_key":"PUB_BLS_c"}]}}`,
			Votes{Key: "PUB_BLS_a", Next: "PUB_BLS_c"}},
		{"not a finalizer", `{"active_finalizer_policy":{"finalizers":[` + other + `]}}`, Votes{HasOthers: true}},
	} {
		if got := read(c.text); got != c.want {
			t.Errorf("%s: %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestVotersOf(t *testing.T) {
	const at = "2026-12-20T15:53:44.500"
	var f nodeapi.Finalizers
	if err := json.Unmarshal([]byte(`{"active_finalizer_policy":{"finalizers":[{"public_key":"voted"},{"public_key":"silent"}]},
		"pending_finalizer_policy":{"finalizers":[{"public_key":"voted"},{"public_key":"next"}]},"last_tracked_votes":[
		{"public_key":"voted","voted_for_block_timestamp":"`+at+`"},
		{"public_key":"former","voted_for_block_timestamp":"`+at+`"}]}`), &f); err != nil {
		t.Fatal(err)
	}
	want := map[string]chain.Slot{"voted": slotOf(t, at), "silent": 0, "next": 0}
	if got := votersOf(f); !maps.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestVotesOfTwoAccounts(t *testing.T) {
	const early, late = "2026-12-20T15:53:44.500", "2026-12-20T15:53:53.000"
	var f nodeapi.Finalizers
	if err := json.Unmarshal([]byte(`{"active_finalizer_policy":{"finalizers":[
		{"description":"one","public_key":"PUB_BLS_1"},{"description":"two","public_key":"PUB_BLS_2"}]},"last_tracked_votes":[
		{"description":"one","voted_for_block_timestamp":"`+early+`"},
		{"description":"two","voted_for_block_timestamp":"`+late+`"}]}`), &f); err != nil {
		t.Fatal(err)
	}
	for account, want := range map[string]Votes{
		"one":      {Key: "PUB_BLS_1", Own: slotOf(t, early)},
		"two":      {Key: "PUB_BLS_2", Own: slotOf(t, late)},
		"":         {Key: "PUB_BLS_1", Own: slotOf(t, early)},
		"votedout": {},
	} {
		if got := votesOf(f, []string{"votedout", "one", "two"}, account); got != want {
			t.Errorf("account %q: %+v, want %+v", account, got, want)
		}
	}
}
