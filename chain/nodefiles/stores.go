package nodefiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"roundtable/internal/fsutil"
)

// Stores maps options such as "blocks-dir" to the folders in which a node keeps data that it reads again. Archives are
// not among them, since nodeos only writes there.
type Stores map[string]string

// storeKind tells how to recognize the data of one of the Stores.
type storeKind struct {
	option    string
	what      string
	subfolder string
	files     *regexp.Regexp
}

var storeKinds = []storeKind{
	{"blocks-dir", "block log", "", regexp.MustCompile(`^blocks\.log$`)},
	{"blocks-retained-dir", "retained blocks", "", regexp.MustCompile(`^blocks-\d+-\d+\.log$`)},
	{"state-dir", "state", "", regexp.MustCompile(`^shared_memory\.bin$`)},
	{"state-history-dir", "state history", "", regexp.MustCompile(`_history\.log$`)},
	{"state-history-retained-dir", "retained state history", "", regexp.MustCompile(`_history-\d+-\d+\.log$`)},
	{"trace-dir", "traces", "", regexp.MustCompile(`^trace_.*\.c?log$`)},
	{"finalizers-dir", "record of votes", "", regexp.MustCompile(`^safety\.dat$`)},
	// The manager rebuilds the state from these. The snapshots beside them are the operator's.
	{"snapshots-dir", "local chain snapshots", "local", regexp.MustCompile(`\.bin$`)},
}

// StoresOf returns the node's folders of data, without those of plugins that are off.
func StoresOf(d Dirs) Stores {
	stores := Stores{
		"data-dir":            d.Data, // only the base of the others
		"blocks-dir":          d.Blocks,
		"blocks-retained-dir": d.RetainedBlocks,
		"state-dir":           d.State,
		"finalizers-dir":      d.Finalizers,
		"snapshots-dir":       d.Snapshots,
	}
	if d.writesHistory {
		stores["state-history-dir"] = d.StateHistory
	}
	if d.writesHistory && d.RetainedHistory != "" {
		stores["state-history-retained-dir"] = d.RetainedHistory
	}
	if d.writesTraces {
		stores["trace-dir"] = d.Traces
	}
	return stores
}

// Move is data that is in one folder, while a node would look for it in another.
type Move struct {
	Option   string // such as "blocks-dir"
	What     string // such as "block log"
	From, To string
	Assumed  bool // From cannot be read
}

// MovesTo lists the data in s that a node with the folders next would not find. An unreadable folder of s counts as
// having data, and an unreadable one of next as empty.
func (s Stores) MovesTo(next Stores) []Move {
	var moves []Move
	for _, kind := range storeKinds {
		from := s[kind.option]
		to := next[kind.option]
		if from == "" || to == "" || fsutil.SamePath(from, to) {
			continue
		}
		seen, err := kind.isIn(from)
		if !seen && err == nil {
			continue
		}
		if has, _ := kind.isIn(to); !has {
			moves = append(moves, Move{Option: kind.option, What: kind.what, From: from, To: to, Assumed: !seen})
		}
	}
	movesBlocks := slices.ContainsFunc(moves, func(m Move) bool { return m.Option == "blocks-dir" })
	if !movesBlocks && s.leavesForkDB(next) {
		forkDB := Move{Option: "blocks-dir", What: "fork database", From: s["blocks-dir"], To: next["blocks-dir"]}
		moves = slices.Insert(moves, 0, forkDB)
	}
	return moves
}

var forkDBKind = storeKind{subfolder: "reversible", files: regexp.MustCompile(`^fork_db\.dat$`)}

// leavesForkDB reports whether a node with the folders next would miss the fork database, without which nodeos refuses
// its state. A node that keeps no block log has nothing else in blocks-dir. The file exists only while nodeos is
// stopped, so its folder counts too.
func (s Stores) leavesForkDB(next Stores) bool {
	from := s["blocks-dir"]
	to := next["blocks-dir"]
	if from == "" || to == "" || fsutil.SamePath(from, to) {
		return false
	}
	if !slices.Contains(s.WithData(), "state-dir") && !slices.Contains(next.WithData(), "state-dir") {
		return false
	}
	if arrived, _ := forkDBKind.isIn(to); arrived {
		return false
	}
	if left, _ := forkDBKind.isIn(from); left {
		return true
	}
	return s.hasForkDBFolder() && !next.hasForkDBFolder() && !slices.Contains(next.WithData(), "blocks-dir")
}

// hasForkDBFolder looks for the folder that every start creates. On error it says no: nodeos could not use it either.
func (s Stores) hasForkDBFolder() bool {
	_, err := os.Stat(filepath.Join(s["blocks-dir"], forkDBKind.subfolder))
	return err == nil
}

// isIn reports whether a folder has a file of this kind that is not empty.
func (k storeKind) isIn(dir string) (bool, error) {
	dir = filepath.Join(dir, k.subfolder)
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	for _, entry := range entries {
		if !k.files.MatchString(entry.Name()) {
			continue
		}
		if info, err := os.Stat(filepath.Join(dir, entry.Name())); err == nil && info.Size() > 0 {
			return true, nil
		}
	}
	return false, err
}
