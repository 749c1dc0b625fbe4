package status

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/operations"
	"roundtable/fsm"
	"roundtable/jobs/schedule"
)

// planGrace is how late a plan may start without an alert. A blackout or another operation can delay it.
const planGrace = time.Hour

// BackupRule returns the rule for damaged, failed and old backups, a full catalog, and plans that fail or are late.
func BackupRule() Rule {
	return Rule{
		Check: func(s *Snapshot, alerts *Alerts) {
			reported := s.checkBackups(alerts)
			s.checkCatalog(alerts)
			s.checkPlans(alerts, reported)
			s.checkBackupAges(alerts)
		},
	}
}

// checkBackups reports damaged and failed backups. It returns the IDs of the failed operations.
func (s *Snapshot) checkBackups(alerts *Alerts) (reported []uint64) {
	summaries := BackupSummaries(s.State, s.Now.UnixMilli())
	for _, b := range slices.Concat(summaries, s.unlistedFailures(summaries)) {
		create := fmt.Sprintf("roundtable backup create --kind %s --repository %s --wait", b.Kind, b.Repository)
		for _, id := range b.Damaged {
			alerts.Add(wire.AlertBackupDamaged, "backup %s in repository %s is damaged", id, b.Repository).
				Detail(": %s; it cannot be restored", s.State.Backups[id].Fault).
				Command("; create a new backup, then remove this one: ", "roundtable backup rm %s", id).
				Subject(id).Hint("%s", create)
		}
		if b.Failed == "" {
			continue
		}
		reported = append(reported, b.failedOperation)
		noun := "data backup"
		lastGood := "there is no good backup"
		if b.Kind == fsm.CopiesSnapshot {
			noun = "chain snapshot"
		}
		if b.Last != "" {
			lastGood = "the last good one is from " + timeText(b.Newest.Ended)
		}
		o, _ := s.State.Operation(b.failedOperation)
		alerts.Add(wire.AlertBackupFailed, "the newest %s in repository %s failed", noun, b.Repository).
			Detail(": %s; %s", cmp.Or(b.Fault, "the reason is unknown"), lastGood).
			Command("; once that is fixed, run: ", "%s", create).
			Subject(b.Kind+" in "+b.Repository).Since(o.Ended).Hint("roundtable operations %s", b.Operation)
	}
	return reported
}

// unlistedFailures returns a summary for each repository and kind that has none, and whose newest backup failed.
// Without a plan, that is so if a first backup never began, or a sweep has removed it from the catalog.
//
// It reads only the recent operations: of older ones the state keeps a failure, but not the success that followed it.
func (s *Snapshot) unlistedFailures(listed []*BackupSummary) (list []*BackupSummary) {
	type key struct{ repository, kind string }
	seen := map[key]bool{}
	for _, b := range listed {
		seen[key{b.Repository, b.Kind}] = true
	}
	for _, o := range slices.Backward(s.State.Operations) {
		hasResult := o.Outcome == fsm.Done || failed(o)
		if o.Kind != fsm.KindBackup || !hasResult {
			continue
		}
		k := key{o.Task.Repository, o.Task.Copies}
		if !seen[k] && failed(o) && s.mayHaveRepository(k.repository) {
			b := &BackupSummary{BackupStanding: wire.BackupStanding{Repository: k.repository, Kind: k.kind}}
			b.setFailure(o.Task.Backup, o.Reason, o.ID)
			list = append(list, b)
		}
		seen[k] = true
	}
	return list
}

// mayHaveRepository is false only if every member with a node is known to lack a repository.
func (s *Snapshot) mayHaveRepository(name string) bool {
	for id, m := range s.State.Members {
		known := s.Peers[id].Report.Repositories
		if m.HasNode() && (known == nil || slices.Contains(known, name)) {
			return true
		}
	}
	return false
}

func (s *Snapshot) checkCatalog(alerts *Alerts) {
	const advice = "unpin or remove some backups"
	switch room := s.State.BackupRoom(); {
	case room >= operations.CatalogueReserve:
	case room > 0:
		alerts.Add(wire.AlertCatalogueFull, "the backup catalog is nearly full").
			Detail(", there is room for %d more of %d: %s", room, fsm.MaxBackups, advice)
	default:
		blocked := slices.DeleteFunc(slices.Sorted(maps.Keys(s.State.Plans)), func(id string) bool {
			return s.State.Plans[id].Name != fsm.KindBackup || s.State.Plans[id].Disabled
		})
		alerts.Add(wire.AlertCatalogueFull, "the backup catalog is full").
			Detail(", it holds %d: no backup can be made", fsm.MaxBackups).
			optionalDetail(", and these plans are waiting: ", strings.Join(blocked, ", ")).Detail("; %s", advice)
	}
}

// checkPlans reports plans that are late or were skipped, or whose last operation failed and is not reported already.
func (s *Snapshot) checkPlans(alerts *Alerts, reported []uint64) {
	for _, id := range slices.Sorted(maps.Keys(s.State.Plans)) {
		p := s.State.Plans[id]
		switch o, _ := s.State.Operation(p.Operation); {
		case p.Disabled:
		case failed(o) && !slices.Contains(reported, o.ID):
			alerts.Add(wire.AlertPlanFailed, "the last run of plan %s failed", id).Detail(": %s", o.Reason).
				Subject(id).Since(o.Ended).Hint("roundtable operations %d", o.ID)
		case p.Blocks != 0 && schedule.AheadOfChain(p.FiredAt, s.syncedHead()):
			alerts.Add(wire.AlertPlanLate, "plan %s is ahead of the chain", id).
				Detail(": it has reached block %d, but the chain is back at block %d", p.FiredAt, s.syncedHead()).
				Subject(id).Hint("roundtable plan show %s", id)
		case p.Due != 0 && s.age(p.Due) > planGrace && o.Outcome != fsm.Running:
			alerts.Add(wire.AlertPlanLate, "plan %s was due at %s and has not started", id, timeText(p.Due)).
				optionalDetail(": ", cmp.Or(operations.ExplainPlan(s.State, s.Peers, s.Now, p), p.Why)).
				Subject(id).Since(p.Due).Hint("roundtable plan show %s", id)
		case p.Name == fsm.KindBackup && p.Why != "" && o.Outcome != fsm.Running && s.age(max(p.Fired, o.Ended)) > planGrace:
			alerts.Add(wire.AlertPlanLate, "plan %s skipped its last backup", id).Detail(": %s", p.Why).
				Subject(id).Hint("roundtable plan run %s", id)
		}
	}
}

// syncedHead returns the highest head block of the synced nodes, or 0 if there is none.
func (s *Snapshot) syncedHead() uint32 {
	head, _ := schedule.Head(s.State, s.Peers, s.Now)
	return head
}
