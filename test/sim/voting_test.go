package sim_test

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"roundtable/chain"
	"roundtable/cluster/control"
)

// voting models our finalizer. Each member's node has a key, and the active one votes for the blocks that its node
// adopts. It is also the control.Finalizer of all members.
type voting struct {
	switchable bool // the members have a [finalizer] section

	mu       sync.Mutex
	votes    control.Votes
	switches int
	refuses  bool // the contract refuses actfinkey, although the check passes
}

// policyTime is how long a new finalizer policy is pending.
const policyTime = 3 * time.Second

func finalizerKey(id string) string { return "PUB_BLS_" + id }

func newVoting(voter string, switchable bool) *voting {
	return &voting{switchable: switchable, votes: control.Votes{Key: finalizerKey(voter), HasOthers: true}}
}

func (v *voting) update(change func()) {
	v.mu.Lock()
	defer v.mu.Unlock()
	change()
}

func (v *voting) read() (votes control.Votes) {
	v.update(func() { votes = v.votes })
	return votes
}

// cast is called when a node has a new head.
func (v *voting) cast(id string, head chain.Slot) {
	if v == nil {
		return
	}
	v.update(func() {
		if id == rivals {
			v.votes.Others = head
		} else if finalizerKey(id) == v.votes.Key {
			v.votes.Own = head
		}
	})
}

// describe adds finality to a node's view.
func (v *voting) describe(id string, view *control.NodeView) {
	if v == nil {
		return
	}
	view.Savanna, view.Finalizers, view.Votes = true, []string{finalizerKey(id)}, v.read()
	view.FinalAt = time.UnixMilli(view.Head.Slot.UnixMilli())
}

func (n *node) ReadVotes(context.Context) (control.Votes, error) { return n.View().Votes, nil }

func (*voting) Account() string { return producer }

func (*voting) Check(context.Context, []string) ([]string, string, error) { return nil, "", nil }

func (v *voting) Rehearse(_ context.Context, key string) error {
	if votes := v.read(); key == cmp.Or(votes.Next, votes.Key) {
		return control.ErrActive
	}
	return nil
}

func (v *voting) Activate(_ context.Context, key string) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	switch {
	case v.refuses:
		return errors.New("the account has no CPU left")
	case key == cmp.Or(v.votes.Next, v.votes.Key):
		return control.ErrActive
	}
	v.votes.Next = key
	v.switches++
	time.AfterFunc(policyTime, func() {
		v.update(func() {
			if v.votes.Key = key; v.votes.Next == key {
				v.votes.Next = ""
			}
		})
	})
	return nil
}
