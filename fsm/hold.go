package fsm

import "roundtable/chain"

// Two clusters can come from one record (restore.go): the one that wrote it, and one that was restored from it. Only one
// may act. So a cluster is held, unless it has the newest generation, and only an operator's takeover begins a new one.

// HoldSince is the entry version that introduced holds and generations.
const HoldSince = 13

// The kinds of history events for holds.
const (
	ClusterRestored = "cluster.restored"
	ClusterHeld     = "cluster.held"
	ClusterResumed  = "cluster.resumed"
)

// Hold keeps a cluster from doing anything that could be noticed outside it. Since version 13.
type Hold struct {
	Index uint64 `json:"index"`
	At    int64  `json:"at"`    // Unix ms
	Since int64  `json:"since"` // Unix ms: from when another cluster may have run the jobs
	// Record is the name of the record that the cluster was restored from, and Saved its time in Unix ms.
	Record string `json:"record,omitempty"`
	Saved  int64  `json:"saved,omitempty"`
	// NewestIn is the repository in which that record must still be the newest at the takeover. It is "" if the
	// operator named the record.
	NewestIn string `json:"newest_in,omitempty"`
	Later    int64  `json:"later,omitempty"` // the newest generation of another cluster that a member has found
}

// Generation says which of the clusters that descend from one founding this is. Since version 13.
type Generation struct {
	Origin string `json:"origin,omitempty"` // identifies that founding; empty unless the cluster was restored
	Number int64  `json:"number,omitempty"` // Unix ms of the takeover that ended the last hold; 0 if there was none
	// Unsaved is the Since of that hold, until a record of this generation is in a repository. Before that, the other
	// clusters cannot know that they must stop.
	Unsaved *int64 `json:"unsaved,omitempty"`
}

// HoldCluster holds the cluster and yields production, because a repository has a record of a later generation.
// Since version 13.
type HoldCluster struct {
	Later int64      `json:"later"`
	From  chain.Slot `json:"from"` // as in Yield
}

// EndHold ends the hold of a cluster without a producer; Reclaim does so in the others. Hold must equal Hold.Index.
// Since version 13.
type EndHold struct {
	Hold uint64 `json:"hold"`
}

// ConfirmGeneration records that the other clusters can see this generation, and so sign no further action.
// Since version 13.
type ConfirmGeneration struct {
	Number int64 `json:"number"`
}

func (HoldCluster) Kind() string { return "cluster.hold" }

func (EndHold) Kind() string { return "cluster.resume" }

func (ConfirmGeneration) Kind() string { return "cluster.generation" }

// ErrHeld refuses what a held cluster must not do.
var ErrHeld = &Refusal{"cluster.held", "the cluster is held",
	"if no other cluster runs in its place, run on a member's host: roundtable takeover"}

// SupersededReason is the reason of the yield that a later generation causes.
const SupersededReason = "a cluster that was restored from a record has taken over"

func (c HoldCluster) apply(s *State, e Entry) error {
	if c.Later <= s.Generation.Number || (s.Hold != nil && c.Later <= s.Hold.Later) {
		return nil
	}
	hold := Hold{At: e.At, Since: min(c.Later, e.At)}
	if s.Hold != nil {
		hold = *s.Hold
	} else if since := s.Generation.Unsaved; since != nil {
		hold.Since = min(hold.Since, *since)
	}
	hold.Index = e.Index
	hold.Later = c.Later
	s.addHistory(e, ClusterHeld, s.Cluster.Name, "another cluster took over at %s", chain.UTC(c.Later))
	for _, o := range s.RunningOperations() {
		if writesRepository(o.Kind) {
			_ = s.endOperation(e, o.ID, "", Canceled, "the cluster is held") // it is running
		}
	}
	return s.beginHold(e, hold, Yield{From: c.From, Reason: SupersededReason})
}

// beginHold also renews an earlier yield, so that a takeover which was decided before the hold is refused.
func (s *State) beginHold(e Entry, hold Hold, yield Yield) error {
	s.Hold = &hold
	if s.Cluster.NoProducer {
		return nil
	}
	if s.Yielded != nil {
		yield.From = min(yield.From, s.Yielded.From)
	}
	s.Yielded = nil
	return yield.apply(s, e)
}

func (c EndHold) apply(s *State, e Entry) error {
	if s.Hold == nil || s.Hold.Index != c.Hold || !s.Cluster.NoProducer {
		return ErrReclaimed.with("the hold of entry %d is no longer in effect", c.Hold)
	}
	s.endHold(e)
	return nil
}

// endHold begins a generation that is later than all known ones, even if a clock is wrong.
func (s *State) endHold(e Entry) {
	if s.Hold == nil {
		return
	}
	s.Generation.Number = max(e.At, s.Generation.Number+1, s.Hold.Later+1)
	s.Generation.Unsaved = new(s.Hold.Since)
	s.Hold = nil
	s.addHistory(e, ClusterResumed, s.Cluster.Name, "as generation %d", s.Generation.Number)
}

func (c ConfirmGeneration) apply(s *State, e Entry) error {
	since := s.Generation.Unsaved
	if s.Hold != nil || since == nil || c.Number != s.Generation.Number {
		return nil
	}
	s.Generation.Unsaved = nil
	s.markPossibleRepeats(e, LogGap{Since: min(*since, e.At), Until: e.At}) // [J6]
	return nil
}

// JobsWait returns why no job may run, or "".
func (s *State) JobsWait() string {
	switch {
	case s.Hold != nil:
		return "the cluster is held until: roundtable takeover"
	case s.Generation.Unsaved != nil:
		return "the takeover is not yet recorded in a backup repository"
	}
	return ""
}

func writesRepository(operation string) bool {
	return operation == KindBackup || operation == KindSweep
}

// checkHold refuses the commands that lead to a payment, a job's run or a write to a repository.
func (s *State) checkHold(c Command) error {
	switch c := c.(type) {
	case QueueJob, FireJob, StartAttempt, CommitTransaction:
		if why := s.JobsWait(); why != "" {
			return ErrHeld.with("no job runs, because %s", why)
		}
	case FirePlan, ExpireBackup:
		if s.Hold != nil {
			return ErrHeld.with("it runs no plan, and removes no backup")
		}
	case StartOperation:
		if s.Hold != nil && writesRepository(c.Name) {
			return ErrHeld.with("it writes to no repository")
		}
	}
	return nil
}

// applyCommand applies an entry's command, unless a hold forbids it.
func (s *State) applyCommand(e Entry) error {
	if err := s.checkHold(e.Command); err != nil {
		return err
	}
	return e.Command.apply(s, e)
}

// ValidTokens returns the tokens that may be used. A held cluster has none, since another may have revoked any of them.
func (s *State) ValidTokens() map[string]Token {
	if s.Hold != nil {
		return nil
	}
	return s.Tokens
}
