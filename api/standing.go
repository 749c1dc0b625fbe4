package api

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/cluster/control/operations"
	"roundtable/fsm"
)

// backupStanding is a BackupStanding on its way, with what metrics want of it.
type backupStanding struct {
	BackupStanding
	last     fsm.Backup // zero: none
	verified int64
	states   map[fsm.BackupState]int
}

// standings looks at the catalogue, by repository and kind; and at what plans are to make, of which there may be none yet.
func standings(s *fsm.State, now int64) []*backupStanding {
	by := map[[2]string]*backupStanding{}
	of := func(repository, kind string) *backupStanding {
		v := by[[2]string{repository, kind}]
		if v == nil {
			v = &backupStanding{BackupStanding: BackupStanding{Repository: repository, Kind: kind, AgeSeconds: -1}, states: map[fsm.BackupState]int{}}
			by[[2]string{repository, kind}] = v
		}
		return v
	}
	for _, p := range s.Plans {
		if p.Name == fsm.KindBackup && !p.Disabled {
			of(p.Task.Repository, p.Task.Copies)
		}
	}
	for _, b := range newestFirst(s) {
		v := of(b.Repository, b.Copies)
		v.states[b.State]++
		switch b.State {
		case fsm.BackupDone:
			if v.Good++; v.Good == 1 {
				v.last = b
				v.Last, v.LastAt, v.AgeSeconds = b.ID, stamp(b.Ended), max(seconds(b.Ended, now), 0)
			}
			v.Stored += b.Of.Stored
			v.verified = max(v.verified, b.Verified)
		case fsm.BackupRunning:
			v.Running = append(v.Running, b.ID)
		case fsm.BackupDamaged:
			v.Damaged = append(v.Damaged, b.ID)
		case fsm.BackupFailed:
			if v.Good == 0 && v.Failed == "" {
				v.Failed, v.Fault = b.ID, b.Fault
				if b.Operation != 0 {
					v.Operation = strconv.FormatUint(b.Operation, 10)
				}
			}
		}
	}
	for _, o := range slices.Backward(s.Operations) { // a sweep may have taken what failed off the catalogue
		if o.Kind != fsm.KindBackup || o.Outcome != fsm.Failed && o.Outcome != fsm.Expired {
			continue
		}
		if v := by[[2]string{o.Task.Repository, o.Task.Copies}]; v != nil && v.Failed == "" && o.Ended > v.last.Ended {
			v.Failed, v.Fault, v.Operation = o.Task.Backup, o.Reason, strconv.FormatUint(o.ID, 10)
		}
	}
	list := make([]*backupStanding, 0, len(by))
	for _, v := range by {
		v.Verified = stamp(v.verified)
		list = append(list, v)
	}
	slices.SortFunc(list, func(a, b *backupStanding) int {
		return cmp.Or(strings.Compare(a.Repository, b.Repository), strings.Compare(a.Kind, b.Kind))
	})
	return list
}

// backups are the standings as the overview has them.
func (v sight) backups() []BackupStanding {
	list := []BackupStanding{}
	for _, b := range standings(v.state, v.now.UnixMilli()) {
		list = append(list, b.BackupStanding)
	}
	return list
}

// backupNoun is what people call a backup of a kind.
func backupNoun(kind string) string {
	if kind == fsm.CopiesSnapshot {
		return "chain snapshot"
	}
	return "backup of the data"
}

// operationID reads the id of an operation; 0 for none.
func operationID(text string) uint64 {
	id, _ := strconv.ParseUint(text, 10, 64)
	return id
}

// backupAlarms report damaged and failed backups, and plans that do not run.
func (v sight) backupAlarms(say sayer) {
	reported := map[string]bool{}
	for _, b := range standings(v.state, v.now.UnixMilli()) {
		for _, id := range b.Damaged {
			say(backupDamaged, "backup %s in repository %s is damaged: %s; no restore takes it", id, b.Repository, v.state.Backups[id].Fault).
				about(id).hint("roundtable backup show %s", id)
		}
		if b.Failed != "" {
			reported[b.Operation] = true
			since := "there is no good one"
			if b.Last != "" {
				since = "the last good one is of " + b.LastAt
			}
			o, _ := v.state.Operation(operationID(b.Operation))
			say(backupFailed, "the newest %s in repository %s failed: %s; %s", backupNoun(b.Kind), b.Repository, cmp.Or(b.Fault, "no reason is known"), since).
				about(b.Kind+" in "+b.Repository).since(o.Ended).hint("roundtable operations %s", b.Operation)
		}
	}
	v.catalogueAlarm(say)
	for _, id := range planIDs(v.state) {
		p := v.state.Plans[id]
		o, _ := v.state.Operation(p.Operation)
		name := strconv.FormatUint(p.Operation, 10)
		switch {
		case p.Disabled:
		case failing(v.state, p) && !reported[name]:
			say(planFailed, "what plan %s does failed: %s", id, o.Reason).about(id).since(o.Ended).hint("roundtable operations %s", name)
		case p.Due != 0 && v.now.UnixMilli()-p.Due > overdue.Milliseconds() && o.Outcome != fsm.Running:
			say(planLate, "plan %s was due at %s and has not begun%s", id, stamp(p.Due), because(": ", p.Why)).about(id).since(p.Due).hint("roundtable plan show %s", id)
		}
	}
}

// catalogueAlarm reports that the catalogue has no room for new backups, or soon will not have any.
func (v sight) catalogueAlarm(say sayer) {
	room := v.state.BackupRoom()
	const todo = "unpin what the retention may have, or give some up"
	switch {
	case room >= operations.CatalogueReserve:
		return
	case room > 0:
		say(catalogueFull, "the catalogue of backups is nearly full, there is room for %d more of %d: %s", room, fsm.MaxBackups, todo)
		return
	}
	var wait []string
	for _, id := range planIDs(v.state) {
		if p := v.state.Plans[id]; p.Name == fsm.KindBackup && !p.Disabled {
			wait = append(wait, id)
		}
	}
	what := "no backup can be made"
	if len(wait) > 0 {
		what += ", and these plans wait: " + strings.Join(wait, ", ")
	}
	say(catalogueFull, "the catalogue of backups is full, it holds %d: %s; %s", fsm.MaxBackups, what, todo)
}

// overdue is how late a plan may be before it is an alarm: a blackout or another operation can delay it.
const overdue = time.Hour

// failing reports that what a plan started last ended badly.
func failing(s *fsm.State, p fsm.Plan) bool {
	o, ok := s.Operation(p.Operation)
	return ok && (o.Outcome == fsm.Failed || o.Outcome == fsm.Expired)
}
