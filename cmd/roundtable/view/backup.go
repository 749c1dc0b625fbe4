package view

import (
	"cmp"
	"fmt"
	"time"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
	"roundtable/fsm"
)

// Backups prints a table of backups.
func Backups(w *term.Printer, list []wire.Backup) {
	if len(list) == 0 {
		w.Line("no backups")
		return
	}
	rows := [][]any{}
	for _, b := range list {
		rows = append(rows, []any{
			b.ID, b.Kind, b.Repository, stateCell(b), OrDash(b.Member), HeadBlock(b), Relative(b.Created, w.Now()), Size(b.Data),
			Size(b.Stored), verifiedText(b, w.Now()), BackupExpiry(b, w.Now()),
		})
	}
	w.Table([]string{
		"id", "kind", "repository?", "state", "member", "block?", "created", "data?", "stored", "verified", "expires?",
	}, rows)
}

func stateCell(b wire.Backup) any {
	text := stateText(b)
	switch {
	case b.State == fsm.BackupDamaged || b.State == fsm.BackupFailed:
		return term.Red.Paint(text)
	case b.State == fsm.BackupRunning || b.Suspect:
		return term.Yellow.Paint(text)
	}
	return text
}

func stateText(b wire.Backup) string {
	text := string(b.State)
	if b.Suspect {
		text += ", suspect"
	}
	if b.Pinned {
		text += ", pinned"
	}
	return text
}

// HeadBlock returns a backup's head block number, or "-".
func HeadBlock(b wire.Backup) string {
	if b.Head == 0 {
		return "-"
	}
	return fmt.Sprint(b.Head)
}

func verifiedText(b wire.Backup, now time.Time) string {
	text := Relative(b.Verified, now)
	if b.Trial && b.Verified != "" {
		text += ", node started"
	}
	return text
}

// BackupExpiry describes when a backup expires.
func BackupExpiry(b wire.Backup, now time.Time) string {
	switch {
	case b.State == fsm.BackupExpired || b.State == fsm.BackupFailed:
		return "at the next sweep"
	case b.Pinned:
		return "never"
	case b.State == fsm.BackupDamaged:
		return "never while damaged"
	case b.Expires != "":
		return Relative(b.Expires, now)
	}
	return "by retention"
}

// Backup prints the details of one backup.
func Backup(w *term.Printer, b wire.Backup) {
	w.Line("%s", b.ID)
	field := func(name, value string) { w.Field(14, name, value) }
	w.Line("  %-14s%s", "state", stateCell(b))
	field("kind", b.Kind)
	field("repository", b.Repository)
	field("member", b.Member)
	created := DateTime(b.Created) + ", " + Relative(b.Created, w.Now())
	if b.Seconds > 0 {
		created += fmt.Sprintf(", took %s", Age(time.Duration(b.Seconds*float64(time.Second))))
	}
	field("created", created)
	switch {
	case b.Plan != "":
		field("by", "operation "+b.Operation+", plan "+b.Plan)
	case b.Operation != "":
		field("by", "operation "+b.Operation)
	}
	if b.Head != 0 {
		blocks := fmt.Sprintf("up to %d, irreversible up to %d", b.Head, b.LIB)
		if b.First != 0 {
			blocks = fmt.Sprintf("%d to %d, irreversible up to %d", b.First, b.Head, b.LIB)
		}
		field("blocks", blocks)
		field("head", DateTime(b.HeadAt)+", "+OrDash(b.HeadID))
		field("chain", b.ChainID)
		field("nodeos", b.NodeVersion)
		field("size", fmt.Sprintf("%s in %s, %s without holes; %s added to the repository", Size(b.Size),
			Plural(int(b.Files), "file"), Size(b.Data), Size(b.Stored)))
		field("manifest", b.Manifest)
	}
	verified := "never"
	if b.Verified != "" {
		verified = verifiedText(b, w.Now())
	}
	field("verified", verified)
	field("expires", BackupExpiry(b, w.Now()))
	field("fault", b.Fault)
	field("why", b.Why)
}

// backupSummary describes the backups of one kind in one repository.
func backupSummary(b wire.BackupStanding) string {
	text := fmt.Sprintf("%s in %s: ", b.Kind, b.Repository)
	if b.Last == "" {
		text += "no good backup yet"
	} else {
		text += fmt.Sprintf("%s ago, %d good", Age(time.Duration(b.AgeSeconds*float64(time.Second))), b.Good)
		text += fmt.Sprintf(", %s stored", Size(b.Stored))
		if b.Verified == "" {
			text += ", none re-verified"
		}
	}
	if b.Suspect > 0 {
		text += fmt.Sprintf(", %d suspect", b.Suspect)
	}
	for _, g := range formatGroups([]group{{"in progress", b.Running}, {"DAMAGED", b.Damaged}}) {
		text += ", " + g
	}
	if b.Failed != "" {
		text += ", the newest failed"
	}
	return text
}

// taskPurpose describes what a backup operation does.
func taskPurpose(o wire.Operation) string {
	var text string
	switch o.Kind {
	case "backup":
		text = o.Copies
		if o.Member != "" {
			text += " of " + o.Member
		}
		text += " to " + o.Repository
	case "restore":
		text = cmp.Or(o.Backup, o.Copies) + " -> " + o.Member
		if o.Auto {
			text += ", automatic"
		}
	case "verify":
		text = o.Backup
		if o.Trial {
			text += ", test restore"
		}
	default:
		text = o.Repository
		if o.Unknown {
			text += ", including unknown backups"
		}
	}
	if o.Plan != "" {
		text += ", plan " + o.Plan
	}
	return text
}

// taskResult describes the result of a backup operation.
func taskResult(o wire.Operation) string {
	text := ""
	switch o.Kind {
	case "backup", "verify":
		text = ": " + o.Backup
	case "restore":
		text = ": " + cmp.Or(o.Backup, o.Copies) + " -> " + o.Member
	}
	if n := len(o.Steps); n > 0 && len(o.Steps[n-1].Parts) == 1 && o.Steps[n-1].Parts[0].Text != "" {
		text += ": " + o.Steps[n-1].Parts[0].Text
	}
	return text
}

// RecordLine says whether the cluster could be restored from its repositories.
func RecordLine(r wire.Record) string {
	text := "the cluster is not saved yet"
	if r.SavedAt != "" {
		text = "the cluster was saved " + Age(time.Duration(r.AgeSeconds*float64(time.Second))) + " ago"
	}
	if r.Problem != "" {
		text += "; " + r.Problem
	}
	return text
}
