package fsm

import (
	"cmp"
	"slices"
)

// A new backup can build on one of several earlier ones. This file ranks them.

// SnapshotCutsSince is the entry version from which every member can restore a chain snapshot that is cut by content.
const SnapshotCutsSince = 13

// MaySharePacks reports whether two chain snapshots that were made at these times, in Unix ms, may share data. One
// damaged pack spoils every backup that needs it, so each week, from Monday in UTC, begins with a whole snapshot.
func MaySharePacks(a, b int64) bool {
	const day = 24 * 60 * 60 * 1000
	const sinceMonday = 3 * day // Unix time began on a Thursday
	return (a+sinceMonday)/(7*day) == (b+sinceMonday)/(7*day)
}

// BackupBase describes an earlier backup in relation to the new one.
type BackupBase struct {
	SameKind bool
	Own      bool // the same member made it
	Created  int64
}

// SortBackupBases puts the best bases first. The member's own newest backup comes first, because its unchanged files need not be
// read. The rest follow newest first, since newer backups have more blocks. Backups of other kinds come last.
func SortBackupBases[T any](backups []T, describe func(T) BackupBase) {
	slices.SortStableFunc(backups, func(a, b T) int {
		switch x, y := describe(a), describe(b); {
		case x.SameKind == y.SameKind:
			return cmp.Compare(y.Created, x.Created)
		case x.SameKind:
			return -1
		}
		return 1
	})
	if i := slices.IndexFunc(backups, func(b T) bool { return describe(b).SameKind && describe(b).Own }); i > 0 {
		own := backups[i]
		copy(backups[1:], backups[:i])
		backups[0] = own
	}
}
