package status

import (
	"cmp"
	"maps"
	"slices"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// Backup returns the view of a catalog entry. now is in Unix milliseconds.
func Backup(b fsm.Backup, now int64) wire.Backup {
	view := wire.Backup{
		ID: b.ID, Kind: b.Copies, Repository: b.Repository, State: b.State,
		Member: b.Member, Operation: idText(b.Operation), Plan: b.Plan,
		Created: wire.FormatMillis(b.Created), Ended: wire.FormatMillis(b.Ended),
		ChainID: b.Of.ChainID, First: b.Of.First, LIB: b.Of.LIB, NodeVersion: b.Of.Version,
		Head: b.Of.Head, HeadID: b.Of.HeadID, HeadAt: wire.FormatMillis(b.Of.HeadTime),
		Files: b.Of.Files, Size: b.Of.Size, Data: b.Of.Data, Stored: b.Of.Stored, Manifest: b.Of.Manifest,
		Expires: wire.FormatMillis(b.Expires), Pinned: b.Pinned,
		Verified: wire.FormatMillis(b.Verified), Trial: b.Trial, Suspect: b.Suspect, Fault: b.Fault, Why: b.Why,
	}
	switch {
	case b.State == fsm.BackupRunning:
		view.Seconds = max(FormatSeconds(b.Created, now), 0)
	case b.Ended != 0:
		view.Seconds = FormatSeconds(b.Created, b.Ended)
	}
	return view
}

// Catalogue returns all backups, newest first.
func Catalogue(state *fsm.State) []fsm.Backup {
	return slices.SortedFunc(maps.Values(state.Backups), func(a, b fsm.Backup) int {
		return cmp.Or(cmp.Compare(b.Created, a.Created), cmp.Compare(b.ID, a.ID))
	})
}

// BackupSummary summarizes the backups of one kind in one repository.
type BackupSummary struct {
	wire.BackupStanding
	Newest     fsm.Backup              // the newest valid backup; zero if there is none
	VerifiedAt int64                   // the Verified field as Unix ms
	States     map[fsm.BackupState]int // the number of backups in each state

	newestDone      fsm.Backup // like Newest, but it may be suspect
	failedOperation uint64
	oldest          int64 // when the oldest valid backup finished, in Unix ms
	trackedSince    int64 // fsm.BackupSeries.Since; 0 if unknown
}

// BackupSummaries returns a summary for each repository and kind that has a backup or an enabled plan, sorted by
// repository and kind. now is in Unix milliseconds.
func BackupSummaries(state *fsm.State, now int64) []*BackupSummary {
	type key struct{ repository, kind string }
	summaries := map[key]*BackupSummary{}
	summary := func(repository, kind string) *BackupSummary {
		k := key{repository, kind}
		if summaries[k] == nil {
			summaries[k] = &BackupSummary{
				BackupStanding: wire.BackupStanding{Repository: repository, Kind: kind, AgeSeconds: -1},
				States:         map[fsm.BackupState]int{},
			}
		}
		return summaries[k]
	}
	for _, p := range state.Plans {
		if p.Name == fsm.KindBackup && !p.Disabled {
			summary(p.Task.Repository, p.Task.Copies)
		}
	}
	for _, b := range Catalogue(state) {
		summary(b.Repository, b.Copies).add(b, now)
	}
	for _, r := range state.Series {
		s := summaries[key{r.Repository, r.Copies}]
		if s == nil {
			continue
		}
		s.Stored += r.Retained
		// Only with a verify plan: otherwise, after one manual verification, the next would look overdue forever.
		if hasVerifyPlan(state, r.Repository, r.Copies) {
			s.trackedSince = r.Since
			s.VerifiedAt = max(s.VerifiedAt, r.Verified)
			s.Verified = wire.FormatMillis(s.VerifiedAt)
		}
	}
	// A sweep may have removed a failed backup from the catalog.
	for _, o := range slices.Backward(state.KnownOperations()) {
		if o.Kind != fsm.KindBackup || !failed(o) {
			continue
		}
		if s := summaries[key{o.Task.Repository, o.Task.Copies}]; s != nil && s.Failed == "" && o.Ended > s.newestDone.Ended {
			s.setFailure(o.Task.Backup, o.Reason, o.ID)
		}
	}
	return slices.SortedFunc(maps.Values(summaries), func(a, b *BackupSummary) int {
		return cmp.Or(cmp.Compare(a.Repository, b.Repository), cmp.Compare(a.Kind, b.Kind))
	})
}

func hasVerifyPlan(state *fsm.State, repository, kind string) bool {
	for _, p := range state.Plans {
		if p.Name == fsm.KindVerify && !p.Disabled && p.Task.Repository == repository && cmp.Or(p.Task.Copies, kind) == kind {
			return true
		}
	}
	return false
}

// add must be called in order, newest backup first.
func (s *BackupSummary) add(b fsm.Backup, now int64) {
	s.States[b.State]++
	s.Stored += b.Of.Stored
	switch b.State {
	case fsm.BackupDone:
		s.newestDone = cmp.Or(s.newestDone, b)
		s.oldest = b.Ended
		s.VerifiedAt = max(s.VerifiedAt, b.Verified)
		s.Verified = wire.FormatMillis(s.VerifiedAt)
		if b.Suspect {
			s.Suspect++
			return
		}
		s.Good++
		if s.Good == 1 {
			s.Newest = b
			s.Last = b.ID
			s.LastAt = wire.FormatMillis(b.Ended)
			s.AgeSeconds = max(FormatSeconds(b.Ended, now), 0)
		}
	case fsm.BackupRunning:
		s.Running = append(s.Running, b.ID)
	case fsm.BackupDamaged:
		s.Damaged = append(s.Damaged, b.ID)
	case fsm.BackupFailed:
		if s.newestDone.ID == "" && s.Failed == "" {
			s.setFailure(b.ID, b.Fault, b.Operation)
		}
	}
}

func (s *BackupSummary) setFailure(backup, fault string, operation uint64) {
	s.Failed = backup
	s.Fault = fault
	s.Operation = idText(operation)
	s.failedOperation = operation
}
