package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	suggestedDays    = 7 // long enough to undo an accidental deletion
	lifecycleTimeout = 15 * time.Second
)

var errRulesHidden = errors.New("the store's API does not show lifecycle rules")

// lifecycle queries a provider's API about deleted objects. Names and prefixes are relative to the bucket's root.
type lifecycle interface {
	// versioned reports whether deleted objects are kept as versions. deleted names a just-deleted object, or is "".
	// Inspecting that object gives the answer even without permission to read the bucket's settings.
	versioned(ctx context.Context, prefix, deleted string) (bool, error)
	expiries(ctx context.Context) ([]lifecycleRule, error)
	suggestRule(prefix string) string
}

// lifecycleRule is an enabled lifecycle rule that purges every deleted object under a prefix.
type lifecycleRule struct {
	prefix string
	days   int
	// danger, if set, warns that the rule may instead delete or archive current objects under the prefix.
	danger string
}

// backupObjects are the name prefixes of the objects that backups need.
var backupObjects = []string{"format", "packs/", "tables/", "ahead/", "pending/", "manifests/", "summaries/"}

// dangerousRules returns the warnings of the rules that may affect objects under root+name, for any of the names.
func dangerousRules(rules []lifecycleRule, root string, names []string) (found []string) {
	for _, r := range rules {
		overlaps := func(name string) bool { return r.covers(root+name) || strings.HasPrefix(r.prefix, root+name) }
		if r.danger != "" && slices.ContainsFunc(names, overlaps) {
			found = append(found, r.danger)
		}
	}
	return slices.Compact(found)
}

func (e lifecycleRule) covers(prefix string) bool { return strings.HasPrefix(prefix, e.prefix) }

// Deletion determines whether deleting the objects under a prefix frees their space, and whether a lifecycle rule
// endangers any of the store's objects. An empty prefix means a backup repository. Deletion is read-only, and needs
// fewer permissions after a successful Check.
func (b *Bucket) Deletion(ctx context.Context, prefix string) DeletionFinding {
	frees := DeletionFinding{Effect: DeletionFrees, Detail: "deleting frees space"}
	c := b.driver.asCloud()
	if c == nil {
		return frees
	}
	ctx, cancel := context.WithTimeout(ctx, lifecycleTimeout)
	defer cancel()
	ours := []string{""}
	loss := "can make block files unavailable"
	if prefix == "" {
		ours = backupObjects
		loss = "endangers all backups, since new ones share objects with old ones"
	}
	prefix = c.prefix + prefix
	deleted := ""
	if name := b.checked.Load(); name != nil {
		deleted = c.prefix + *name
	}

	var versioned bool
	versionsErr := b.optionalRequest(ctx, "read the versioning state", func() (err error) {
		versioned, err = c.versioned(ctx, prefix, deleted)
		return err
	})
	var rules []lifecycleRule
	rulesErr := b.optionalRequest(ctx, "read the lifecycle rules", func() (err error) {
		rules, err = c.expiries(ctx)
		return err
	})
	if found := dangerousRules(rules, c.prefix, ours); len(found) > 0 {
		return DeletionFinding{
			Effect: DeletionDestroys, Detail: strings.Join(found, "; ") + ", which " + loss,
			Hint: "change the bucket's rules to delete or archive only old versions",
		}
	}
	switch unversioned := versionsErr == nil && !versioned; {
	case unversioned && rulesErr == nil:
		return frees
	case unversioned:
		return DeletionFinding{
			Effect: DeletionUnknown,
			Detail: "it is unknown whether a lifecycle rule deletes or archives Roundtable's objects: " + rulesErr.Error(),
			Hint:   "check in the provider's console that no rule does, or grant the permission if one is missing",
		}
	}
	if days, ok := expiresAfter(rules, prefix); ok {
		return DeletionFinding{
			Effect: DeletionExpires, Detail: fmt.Sprintf("deleting frees space after a %d-day delay", days),
		}
	}

	f := DeletionFinding{Effect: DeletionUnknown, Rule: c.suggestRule(prefix), RulesRead: rulesErr == nil}
	switch {
	case versionsErr != nil:
		f.Detail = "it is unknown whether the bucket keeps deleted objects: " + versionsErr.Error()
		f.Hint = "if it has versioning, make sure that it has a lifecycle rule like this"
	case rulesErr != nil:
		f.Detail = "the bucket keeps deleted objects as old versions, and it is unknown whether they expire: " +
			rulesErr.Error()
		f.Hint = "make sure that the bucket has a lifecycle rule like this"
	default:
		f.Effect = DeletionKeeps
		f.Detail = "deleting frees nothing: the bucket keeps old versions, and no lifecycle rule expires them all"
		f.Hint = "add this lifecycle rule to the bucket"
	}
	if rulesErr != nil {
		f.Detail += "; the rules cannot be read, so also check that none deletes or archives current objects"
	}
	return f
}

// expiresAfter returns the shortest delay among the rules that cover a prefix.
func expiresAfter(rules []lifecycleRule, prefix string) (days int, ok bool) {
	var delays []int
	for _, r := range rules {
		if r.danger == "" && r.covers(prefix) {
			delays = append(delays, r.days)
		}
	}
	if len(delays) == 0 {
		return 0, false
	}
	return slices.Min(delays), true
}

// optionalRequest sends a request that a working store may refuse. The error gives only the reason, without secrets.
func (b *Bucket) optionalRequest(ctx context.Context, op string, do func() error) error {
	var last error
	err := b.withShortRetries().try(ctx, op, func() error {
		last = do()
		return last
	})
	if r, ok := errors.AsType[*requestError](last); ok && errors.Is(err, Permission) {
		return errors.New("the credentials lack " + r.permission)
	}
	if p, ok := errors.AsType[*Problem](err); ok {
		return p.Err
	}
	return err
}
