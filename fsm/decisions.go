package fsm

import (
	"cmp"
	"slices"
)

// State.Operations is a human-readable record that keeps only the last 64 finished operations. But some operations
// affect what the cluster may do later: a canceled rollout, a version that crashed, a restore that counts toward a
// budget. Those move to State.Decisions until newer operations on the same subject replace them.
//
// These rules are part of entry version 9, since replicas would diverge if they changed without a new version.
const decisionsSince = 9

// A subject groups the operations that a rule looks up, such as one member's upgrades. keep is how many of the newest
// are retained.
type subject struct {
	kind, name string
	keep       int
}

// maxBackoffFailures is the number of failures after which all backoff delays stop growing.
const maxBackoffFailures = 8

// subjectsOf returns the subjects that a finished operation affects. Removed members, repositories and plans have none.
func (s *State) subjectsOf(o Operation) (list []subject) {
	add := func(applies bool, kind, name string, keep int) {
		if applies {
			list = append(list, subject{kind, name, keep})
		}
	}
	failed := o.Outcome == Failed || o.Outcome == Expired
	for id := range s.Members {
		switch {
		case o.Kind == KindRollout && slices.Contains(o.Roll.Members, id):
			add(true, "rollout", id, maxBackoffFailures)
			add(o.Actor == "" && slices.Contains(o.Roll.Done, id), "automatic rollout", id, 4)
			add(o.fixedByRollback(id), "rolled back configuration", id, 1)
		case o.Kind == KindUpgrade && slices.Contains(o.Roll.Done, id):
			add(true, "upgrade", id, 1)
			add(o.Roll.Before[id].Reported.Tag != o.Roll.Upgrade.Tag, "switch", id, 2)
		case o.Kind == KindRestore && o.Task.Member == id:
			add(o.Task.Auto, "automatic restore", id, maxPromptRestores)
			add(!o.Task.Auto, "restore", id, 1)
			add(failed, "failed restore", id, maxBackoffFailures)
		}
	}
	if o.Kind == KindRollout {
		add(o.Roll.OverlayRevision == s.Cluster.OverlayRevision && len(o.Roll.Done) > 0, "checked overlay", "", 1)
		add(o.Roll.Discarded != 0, "discarded overlay", "", 1)
	}
	if t := o.Task; t != nil && s.usesRepository(t.Repository) {
		_, planned := s.Plans[t.Plan]
		add(o.Kind == KindSweep, "sweep", t.Repository, maxBackoffFailures)
		add(o.Kind == KindBackup && failed, "failed "+t.Copies+" backup", t.Repository, 1)
		add(planned && o.Outcome != Done, "failed try", t.Plan, 3)
	}
	return list
}

func (s *State) usesRepository(name string) bool {
	for _, b := range s.Backups {
		if b.Repository == name {
			return true
		}
	}
	for _, p := range s.Plans {
		if p.Task.Repository == name {
			return true
		}
	}
	return false
}

// keepDecisions is called after Operations has changed; before is the old list. It keeps the evicted operations that
// later rules still need.
func (s *State) keepDecisions(before []Operation) {
	evicted := slices.DeleteFunc(slices.Clone(before), func(o Operation) bool { return indexOf(s.Operations, o.ID) >= 0 })
	if len(evicted) == 0 || !s.useVersion(decisionsSince) {
		return
	}
	s.Decisions = slices.Concat(s.Decisions, evicted)
	newer := map[subject]int{}
	var kept []Operation
	for _, o := range slices.Backward(s.KnownOperations()) {
		if o.Outcome == Running {
			continue
		}
		needed := false
		for _, subj := range s.subjectsOf(o) {
			newer[subj]++
			needed = needed || newer[subj] <= subj.keep
		}
		if needed && indexOf(s.Operations, o.ID) < 0 {
			kept = append(kept, o)
		}
	}
	slices.Reverse(kept)
	s.Decisions = kept
}

// KnownOperations returns Operations and Decisions, oldest first. A rule that depends on a finished operation must read this
// list, and subjectsOf must cover that operation. The caller must not modify the result.
func (s *State) KnownOperations() []Operation {
	if len(s.Decisions) == 0 {
		return s.Operations
	}
	all := slices.Concat(s.Decisions, s.Operations)
	slices.SortFunc(all, func(a, b Operation) int { return cmp.Compare(a.ID, b.ID) }) // a long operation may outlast later ones
	return all
}

func indexOf(list []Operation, id uint64) int {
	return slices.IndexFunc(list, func(o Operation) bool { return o.ID == id })
}
