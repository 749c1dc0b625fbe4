package operations

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"roundtable/fsm"
)

// isListedElsewhere reports whether the catalogue has a scanned backup as a complete one of another repository.
func isListedElsewhere(s *fsm.State, found fsm.Backup) bool {
	listed := s.Backups[found.ID]
	complete := listed.State == fsm.BackupDone || listed.State == fsm.BackupDamaged
	return complete && listed.Repository != found.Repository
}

// moveFound moves the catalogue's entries of backups to the repository in which a scan has found them, if no member
// has their former repository any more. unknown are the scan's other finds. It returns a suffix for the scan's summary.
func (c *taskMember) moveFound(ctx context.Context, j *stepRun, found, unknown []fsm.Backup) (summary string, err error) {
	if len(found) == 0 {
		return "", nil
	}
	s, _ := c.cluster.View()
	expiring := c.expiringAfterScan(s, found, unknown)
	byName := map[string][]fsm.Backup{}
	for _, b := range found {
		name := s.Backups[b.ID].Repository
		byName[name] = append(byName[name], b)
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		stay := fmt.Sprintf("; %d stay listed in repository %q", len(byName[name]), name)
		switch {
		case slices.Contains(c.repositories(), name):
			summary += stay + ": to use them from here, remove that one from every member's config.toml, and scan again"
		default:
			moved, err := c.moveFrom(ctx, j, s, name, byName[name], expiring)
			if err != nil {
				return "", err
			}
			summary += moved
		}
	}
	return summary, nil
}

// expiringAfterScan returns the ids of the backups that might expire at once if the scanned repository listed them all.
func (c *taskMember) expiringAfterScan(s *fsm.State, found, unknown []fsm.Backup) map[string]bool {
	repository := found[0].Repository
	after := *s
	after.Backups = maps.Clone(s.Backups)
	for _, b := range found {
		listed := s.Backups[b.ID]
		listed.Repository = repository
		after.Backups[b.ID] = listed
	}
	for _, b := range unknown {
		b.State = fsm.BackupDone
		after.Backups[b.ID] = b
	}
	expiring := map[string]bool{}
	for _, e := range planRetention(&after, repository, c.backups.MayExpire, c.now()) {
		expiring[e.ID] = true
	}
	return expiring
}

// moveFrom moves the backups of one former repository, after the same checks as for unknown ones. It pins those that
// are expiring.
func (c *taskMember) moveFrom(
	ctx context.Context, j *stepRun, s *fsm.State, name string, list []fsm.Backup, expiring map[string]bool,
) (string, error) {
	refused, err := c.inspectFound(ctx, s, list, j.report)
	if err != nil {
		return "", err
	}
	var moved, pinned int
	var refusals string
	for i, b := range list {
		b.Pinned = expiring[b.ID] // this may be the last copy, and the operator may have come for it
		why := refused[i]
		if why == nil {
			why = c.addToCatalogue(ctx, j, fsm.PutBackup{Backup: b, From: name})
		}
		switch {
		case errors.Is(why, fsm.ErrBackup), errors.Is(why, ErrUnproved):
			refusals += fmt.Sprintf("; %s stays there: %v", b.ID, why)
		case why != nil:
			return "", why
		case b.Pinned:
			moved++
			pinned++
		default:
			moved++
		}
	}
	summary := fmt.Sprintf("; %d taken over from repository %q", moved, name)
	if pinned > 0 {
		summary += fmt.Sprintf(", %d of them pinned, because they might expire at once (roundtable backup unpin)", pinned)
	}
	return summary + refusals, nil
}
