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
// has their former repository any more. It returns a suffix for the scan's summary.
func (c *taskMember) moveFound(ctx context.Context, j *stepRun, found []fsm.Backup) (summary string, err error) {
	s, _ := c.cluster.View()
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
		case s.Understood(fsm.PutBackup{From: name}) != nil:
			summary += stay + ": to use them from here, run roundtable cluster-version finalize, and scan again"
		default:
			moved, err := c.moveFrom(ctx, j, s, name, byName[name])
			if err != nil {
				return "", err
			}
			summary += moved
		}
	}
	return summary, nil
}

// moveFrom moves the backups of one former repository, after the same checks as for unknown ones.
func (c *taskMember) moveFrom(ctx context.Context, j *stepRun, s *fsm.State, name string, list []fsm.Backup) (string, error) {
	refused, err := c.inspectFound(ctx, s, list, j.report)
	if err != nil {
		return "", err
	}
	moved, refusals := 0, ""
	for i, b := range list {
		why := refused[i]
		if why == nil {
			why = c.addToCatalogue(ctx, j, fsm.PutBackup{Backup: b, From: name})
		}
		switch {
		case errors.Is(why, fsm.ErrBackup), errors.Is(why, ErrUnproved):
			refusals += fmt.Sprintf("; %s stays there: %v", b.ID, why)
		case why != nil:
			return "", why
		default:
			moved++
		}
	}
	return fmt.Sprintf("; %d taken over from repository %q%s", moved, name, refusals), nil
}
