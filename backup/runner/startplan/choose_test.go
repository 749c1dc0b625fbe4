package startplan

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/chain/nodefiles"
)

const (
	head = 450_000_000
	hour = 7200 // blocks
	day  = 24 * hour

	snapshotSize = 22e9
)

var now = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func timeOf(block uint32) time.Time {
	return now.Add(time.Duration(int64(block)-head) * time.Second / 2)
}

func snapshotAt(path string, block uint32) Snapshot {
	return Snapshot{Path: path, Block: block, Made: timeOf(block)}
}

func backupAt(block uint32) Backup {
	return Backup{ID: "b", Block: block, Size: snapshotSize, Made: timeOf(block), Snapshot: true}
}

var (
	fullLog   = Log{First: 1, Last: head, Replayable: true}
	prunedLog = Log{First: head - 10_000, Last: head}
	month     = nodefiles.History{Kinds: nodefiles.StateHistory, Fit: nodefiles.BlockRange{From: head - 30*day, To: head}}
)

// outcome is a plan in words.
func outcome(p Plan) string {
	switch {
	case p.Source == Nothing:
		return "wait"
	case p.DropLog:
		return p.Snapshot.Path + " without the log"
	case p.Source == LocalSnapshot:
		return p.Snapshot.Path
	}
	return string(p.Source)
}

// ages are the blocks of a source, newest first: ahead of the node, ten minutes, a day, a week and a year old.
var ages = []uint32{head + day, head - 1200, head - day, head - 7*day, head - 365*day}

// layout is a node's logs, with what it should do with a source of each age.
type layout struct {
	name     string
	log      Log
	history  bool
	uses     string // by age: load it and keep the log, load it and drop the log, or skip it
	fallback string // without a source
}

var layouts = []layout{
	{"no log", Log{}, false, "keep keep keep keep keep", "wait"},
	{"pruned log", prunedLog, false, "drop keep drop drop drop", "wait"},
	{"split log", Log{First: head - 2*day, Last: head}, false, "drop keep keep drop drop", "wait"},
	{"full log", fullLog, false, "drop keep keep keep keep", "replay"},
	{"no log", Log{}, true, "skip keep keep keep skip", "wait"},
	{"pruned log", prunedLog, true, "skip keep skip skip skip", "wait"},
	{"split log", Log{First: head - 2*day, Last: head}, true, "skip keep keep skip skip", "wait"},
	{"full log", fullLog, true, "skip keep keep keep skip", "wait"},
}

// sources has the index in ages of each source; len(ages) means that there is none. installed is the file in
// [bootstrap] that the node began with.
type sources struct{ local, installed, backup int }

func (l layout) facts(state State, s sources) Facts {
	f := Facts{State: state, Log: l.log}
	if l.history {
		f.History, f.WritesHistory = month, true
		f.History.Fit.From = max(month.Fit.From, max(l.log.First, 1)-1)
	}
	if s.local < len(ages) {
		f.Snapshots = append(f.Snapshots, snapshotAt("local", ages[s.local]))
	}
	if s.installed < len(ages) {
		file := snapshotAt("installed", ages[s.installed]-1)
		f.Snapshots, f.Initial = append(f.Snapshots, file), Initial{Source: Named, Made: file.Made}
	}
	if s.backup < len(ages) {
		f.Backup = backupAt(ages[s.backup])
	}
	return f
}

// want reads the expected outcome from the table: the newest source that is not skipped.
func (l layout) want(state State, s sources) string {
	if state == Good {
		return "state"
	}
	empty := state == Missing && l.log == Log{}
	for age, use := range strings.Fields(l.uses) {
		suffix := map[string]string{"drop": " without the log"}[use]
		switch {
		case use == "skip":
		case s.local == age:
			return "local" + suffix
		case s.installed == age && empty && !l.history:
			return "bootstrap.snapshot"
		case s.installed == age:
			return "installed" + suffix
		case s.backup == age:
			return "backup"
		}
	}
	if empty && s.installed < len(ages) { // the bootstrap reports that it does not fit
		return "bootstrap.snapshot"
	}
	return l.fallback
}

func TestEveryCombination(t *testing.T) {
	n := len(ages) + 1
	for name, state := range map[string]State{"good": Good, "dirty": Dirty, "missing": Missing} {
		for _, l := range layouts {
			t.Run(fmt.Sprintf("%s state, %s, history %t", name, l.name, l.history), func(t *testing.T) {
				for i := range n * n * n {
					s := sources{local: i % n, installed: i / n % n, backup: i / n / n}
					f := l.facts(state, s)
					if got, want := outcome(Choose(f)), l.want(state, s); got != want {
						t.Errorf("ages %+v: got %q, want %q", s, got, want)
					}
					f.Initial = Initial{Source: Named, New: true}
					want := Named
					if state == Good {
						want = OwnState
					}
					if got := Choose(f).Source; got != want {
						t.Errorf("ages %+v, with a new name in [bootstrap]: got %q, want %q", s, got, want)
					}
				}
			})
		}
	}
}

func TestANewSourceCostsNoLogThatAnOwnSnapshotContinues(t *testing.T) {
	own := Snapshot{Path: "own", Block: head - 1200, Own: true}
	f := Facts{State: Missing, Log: prunedLog, Snapshots: []Snapshot{own}, Initial: Initial{Source: Named, New: true}}
	if got := outcome(Choose(f)); got != "own" {
		t.Errorf("got %q, want the node's own snapshot with its log", got)
	}
}

func TestRepairs(t *testing.T) {
	older := snapshotAt("older", head-day)
	tried := Snapshot{Path: "tried", Block: head - 9, Tried: true}
	ahead := Snapshot{Path: "ahead", Block: head + 2, Own: true}
	forked := Snapshot{Path: "forked", Block: head - 9, OtherFork: true}
	for _, c := range []struct {
		name   string
		change func(*Facts)
		want   string
	}{
		{"another fork", func(f *Facts) { f.Snapshots = []Snapshot{forked, older} }, "older"},
		{"an unknown block", func(f *Facts) { f.Snapshots = []Snapshot{{Path: "unknown"}, older} }, "older"},
		{"the log was taken back", func(f *Facts) { f.Snapshots = []Snapshot{ahead, older} }, "older"},
		{"the chain was reset", func(f *Facts) { f.Log.Last, f.Snapshots = 100, []Snapshot{ahead} }, "replay"},
		{"only a snapshot ahead is left", func(f *Facts) { f.Snapshots = []Snapshot{ahead} }, "ahead without the log"},
		{"a reboot, data backup", func(f *Facts) { f.State, f.Backup = Missing, Backup{ID: "b", Block: head} }, "older"},
		{"one has failed", func(f *Facts) { f.Snapshots = []Snapshot{tried, older} }, "older"},
		{"all that fit have failed", func(f *Facts) {
			f.Log, f.Snapshots = prunedLog, []Snapshot{tried, older}
		}, "tried without the log"},
		{"all have failed on a history", func(f *Facts) { f.History, f.Snapshots = month, []Snapshot{tried} }, "wait"},
		{"the log begins right after it", func(f *Facts) { f.Log.First = older.Block + 1 }, "older"},
		{"the log lacks one block", func(f *Facts) { f.Log.First = older.Block + 2 }, "older without the log"},
		{"no replay for another build", func(f *Facts) { f.State, f.Snapshots = OtherBuild, nil }, "wait"},
		{"no replay of a bad log", func(f *Facts) { f.State, f.Snapshots = BadLog, nil }, "wait"},
		{"a backup saves too little", func(f *Facts) { f.Backup = backupAt(older.Block + 2*hour) }, "older"},
		{"a backup is too large", func(f *Facts) { f.Backup = Backup{ID: "b", Block: head, Size: 3.8e12} }, "older"},
		{"a restore is late", func(f *Facts) { f.Backup = Backup{ID: "b", Block: head, Late: true} }, "older"},
		{"only a late restore is left", func(f *Facts) {
			f.Log, f.Snapshots, f.Backup = prunedLog, nil, Backup{ID: "b", Block: head, Late: true}
		}, "backup"},
		{"an upgrade waits", func(f *Facts) { f.State, f.Backup = OtherBuild, backupAt(head) }, "older"},
		{"history, data backup", func(f *Facts) { f.History, f.Backup = month, Backup{ID: "b", Block: head} }, "older"},
		{"a short replay", func(f *Facts) { f.Snapshots, f.Backup = nil, Backup{ID: "b", Block: 9} }, "replay"},
		{"a preferred backup", func(f *Facts) {
			f.Snapshots, f.Backup = nil, Backup{ID: "b", Block: 9, Preferred: true}
		}, "backup"},
	} {
		f := Facts{State: Dirty, Log: fullLog, Snapshots: []Snapshot{older}}
		c.change(&f)
		if got := outcome(Choose(f)); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestDeletedData(t *testing.T) {
	for _, c := range []struct {
		initial       Initial
		writesHistory bool
		want          string
	}{
		{Initial{Source: Genesis}, false, "local"},
		{Initial{Source: Genesis, New: true}, false, "bootstrap.genesis"},
		{Initial{Source: Genesis}, true, "bootstrap.genesis"},
		{Initial{Source: Arguments}, false, "local"},
		{Initial{Source: Archive}, false, "local"},
		{Initial{Source: Archive, New: true}, false, "bootstrap.archive"},
		{Initial{Source: Script, New: true}, false, "bootstrap.script"},
		{Initial{Source: Latest, Made: timeOf(head - 2*day)}, false, "local"},
		{Initial{Source: Named, Made: now}, false, "bootstrap.snapshot"},
	} {
		f := Facts{State: Missing, Initial: c.initial, WritesHistory: c.writesHistory}
		if got := Choose(f).Source; got != c.initial.Source {
			t.Errorf("%+v alone: got %q, want that source", c.initial, got)
		}
		f.Snapshots = []Snapshot{snapshotAt("local", head-day)}
		if got := outcome(Choose(f)); got != c.want {
			t.Errorf("%+v beside a local snapshot: got %q, want %q", c.initial, got, c.want)
		}
	}
}

func TestRestoreIsSooner(t *testing.T) {
	for _, c := range []struct {
		local uint32
		size  int64
		want  bool
	}{
		{0, 11e9, true}, {head - 24*hour, 11e9, true}, {head - 2*hour, 11e9, false},
		{head + hour, 0, false}, {head - 24*hour, 3.8e12, false},
	} {
		if got := timeSaved(Backup{Block: head, Size: c.size}, c.local) > restoreMargin; got != c.want {
			t.Errorf("local block %d, backup of %d bytes: got %t, want %t", c.local, c.size, got, c.want)
		}
	}
}

func TestDataComesBeforeSpeed(t *testing.T) {
	log := Log{First: head - 30*day, Last: head}
	shortData := Backup{ID: "b", First: head - day, Block: head}
	for name, c := range map[string]struct {
		local  uint32
		backup Backup
		want   string
	}{
		"a backup that keeps the log":     {head - day, backupAt(head), "backup"},
		"one from just after its end":     {head - day, backupAt(head + 100), "local"},
		"one with a shorter log":          {head - day, shortData, "local"},
		"one that saves many hours":       {head - 20*day, backupAt(head + 100), "backup"},
		"a log that peers may not extend": {head, backupAt(head + 2*day), "backup"},
	} {
		for _, state := range []State{Missing, Dirty} {
			f := Facts{State: state, Log: log, Snapshots: []Snapshot{snapshotAt("local", c.local)}, Backup: c.backup}
			if got := outcome(Choose(f)); got != c.want {
				t.Errorf("%s, state %d: got %q, want %q", name, state, got, c.want)
			}
		}
	}
	if !log.Prefers(backupAt(head-day), backupAt(head+100)) || log.Prefers(backupAt(head-day), backupAt(head)) {
		t.Error("got the wrong one of two backups, want the newest that keeps the log")
	}
}
