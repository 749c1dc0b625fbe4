package nodefiles

import (
	"path/filepath"
	"slices"

	"roundtable/internal/fsutil"
)

// WithData lists the options whose folders can be seen to have data.
func (s Stores) WithData() []string {
	var options []string
	for _, kind := range storeKinds {
		if s.hasData(kind) {
			options = append(options, kind.option)
		}
	}
	return options
}

// hasData reports whether a store is seen to have data. On error it returns false, so an unreadable folder never passes
// for one that has the data.
func (s Stores) hasData(kind storeKind) bool {
	if s[kind.option] == "" {
		return false
	}
	has, _ := kind.isIn(s[kind.option])
	return has
}

// LostTo lists the folders that change from s to next while their data is in neither place, as after a move and a
// mistyped path. filled are the options whose folders in s once had data. Folders that only follow their base, such as
// "data-dir", are judged together, and listed under its option.
func (s Stores) LostTo(next Stores, filled []string) []Move {
	var lost []Move
	var found []string
	for _, kind := range storeKinds {
		from := s[kind.option]
		to := next[kind.option]
		if from == "" || to == "" || fsutil.SamePath(from, to) {
			continue
		}
		option := s.changedOption(next, kind.option)
		if next.hasData(kind) {
			found = append(found, option)
		} else if slices.Contains(filled, kind.option) && !s.hasData(kind) {
			lost = append(lost, Move{Option: option, What: kind.what, From: s[option], To: next[option]})
		}
	}
	if s.losesForkDB(next, filled) {
		option := s.changedOption(next, "blocks-dir")
		lost = append(lost, Move{Option: option, What: "fork database", From: s[option], To: next[option]})
	}
	return slices.DeleteFunc(lost, func(m Move) bool { return slices.Contains(found, m.Option) })
}

// losesForkDB reports whether a node that keeps no block log still has its state, while its fork database is in
// neither blocks-dir.
func (s Stores) losesForkDB(next Stores, filled []string) bool {
	from := s["blocks-dir"]
	to := next["blocks-dir"]
	if from == "" || to == "" || fsutil.SamePath(from, to) || slices.Contains(filled, "blocks-dir") {
		return false
	}
	keepsState := slices.Contains(filled, "state-dir") && slices.Contains(next.WithData(), "state-dir")
	return keepsState && !s.hasForkDBFolder() && !next.hasForkDBFolder()
}

// changedOption returns the option whose change moves a folder: that of a base which it follows, or else its own.
func (s Stores) changedOption(next Stores, option string) string {
	for _, base := range []string{"data-dir", "blocks-dir", "state-history-dir"} {
		inside, err := filepath.Rel(s[base], s[option])
		if err == nil && filepath.IsLocal(inside) && filepath.Join(next[base], inside) == next[option] {
			return base
		}
	}
	return option
}
