package install

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/test/box"
)

// votes counts our finality votes on a node outside the cluster. That node votes too, so each of its votes on the chain
// is one that we owe.
type votes struct {
	t *testing.T

	mu      sync.Mutex
	key     string   // our active one, at the last of the other's votes
	ballots []ballot // in order
}

// ballot is a block for which the other finalizer has voted.
type ballot struct {
	slot  uint64
	voted bool // whether we have too
}

// finalizerInfo is a part of the answer to get_finalizer_info.
type finalizerInfo struct {
	Policy struct {
		Finalizers []finalizerKey `json:"finalizers"`
	} `json:"active_finalizer_policy"`
	Votes []finalizerKey `json:"last_tracked_votes"`
}

type finalizerKey struct {
	Name     string `json:"description"`
	Key      string `json:"public_key"`
	VotedFor string `json:"voted_for_block_timestamp"`
}

func finalizerOf(all []finalizerKey, name string) finalizerKey {
	if i := slices.IndexFunc(all, func(f finalizerKey) bool { return f.Name == name }); i >= 0 {
		return all[i]
	}
	return finalizerKey{}
}

// watchVotes asks a node several times for each block, until the test ends.
func watchVotes(t *testing.T, peer *machine) *votes {
	v, url := &votes{t: t}, "http://"+peer.run("hostname -i")+":8888/v1/chain/get_finalizer_info"
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{}} // without a proxy
	var watching sync.WaitGroup
	t.Cleanup(watching.Wait)
	watching.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
			if answer, err := client.Get(url); err == nil { // judge notices if too few answers came
				var info finalizerInfo
				if json.NewDecoder(answer.Body).Decode(&info) == nil {
					v.record(info)
				}
				_ = answer.Body.Close()
			}
		}
	})
	return v
}

func (v *votes) record(info finalizerInfo) {
	v.mu.Lock()
	defer v.mu.Unlock()
	theirs, ours := finalizerOf(info.Votes, producers[1]).VotedFor, finalizerOf(info.Votes, producers[0]).VotedFor
	at, err := time.Parse(blockTime, theirs)
	slot := uint64(chain.SlotAt(at.UnixMilli()))
	if err != nil || len(v.ballots) > 0 && slot <= v.ballots[len(v.ballots)-1].slot {
		return
	}
	// The block that activates a key has the previous key's vote, which the answer no longer shows.
	key := finalizerOf(info.Policy.Finalizers, producers[0]).Key
	v.ballots = append(v.ballots, ballot{slot, ours >= theirs || v.key != "" && key != v.key})
	v.key = key
}

// await waits until we have voted for a new block.
func (v *votes) await() {
	v.t.Helper()
	now := uint64(chain.SlotAt(time.Now().UnixMilli()))
	box.Eventually(v.t, 90*time.Second, "a vote of ours", func(context.Context) error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if !slices.ContainsFunc(v.ballots, func(b ballot) bool { return b.slot >= now && b.voted }) {
			return fmt.Errorf("got none since the slot %d; the last blocks were %v", now, v.ballots[max(0, len(v.ballots)-5):])
		}
		return nil
	})
}

// judge fails if a vote of ours is missing in the steps so far, unless the machine stalled. Only the primary's restart
// may leave a gap, and only one.
func (v *votes) judge(n *network) {
	v.t.Helper()
	v.mu.Lock()
	defer v.mu.Unlock()
	first := uint64(chain.SlotAt(n.steps[0].from.UnixMilli())) + 1
	ballots := slices.DeleteFunc(slices.Clone(v.ballots), func(b ballot) bool { return b.slot < first })
	if slots := int(ballots[len(ballots)-1].slot - first); len(ballots) < slots*9/10 {
		v.t.Errorf("got the votes for %d blocks in %d slots, want at least nine in ten", len(ballots), slots)
	}
	var gaps [][]uint64
	for i, b := range ballots {
		if !b.voted && (i == 0 || ballots[i-1].voted) {
			gaps = append(gaps, nil)
		}
		if !b.voted {
			gaps[len(gaps)-1] = append(gaps[len(gaps)-1], b.slot)
		}
	}
	restarted := false
	for _, gap := range gaps {
		if !restarted && n.stepAt(gap[0]).name == primaryRestart && n.stepAt(gap[len(gap)-1]).name == primaryRestart {
			restarted = true
			v.t.Logf("the primary's restart cost %d votes", len(gap))
		} else if lost := box.Unexcused(v.t, gap); len(lost) > 0 {
			v.t.Errorf("got %d blocks without our vote from %s, want none", len(lost), n.describe(lost[0]))
		}
	}
	v.t.Logf("counted the votes for %d blocks", len(ballots))
}
