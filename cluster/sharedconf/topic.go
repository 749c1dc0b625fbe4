// Package sharedconf compares the settings that all members should share. Each member gossips a Summary, and Compare
// finds the differences. The "shared" struct tag assigns a configuration key to a Topic: see config/shared.go.
package sharedconf

import "slices"

// Topic is a set of settings that is compared as a whole. Its value indexes a Summary, so add new topics last.
type Topic int

// The topics.
const (
	Notifications Topic = iota
	Repositories
	Encryption
	Retention
	Credentials
	JobFiles
	JobKeys
	Finalizer
	LastResort
	NumTopics
)

var topics = [NumTopics]struct{ tag, group, text string }{
	Notifications: {"notifications", "notifications", "notifications"},
	Repositories:  {"repositories", "backups", "backup repositories"},
	Encryption:    {"encryption", "backups", "backup keys"},
	Retention:     {"retention", "backups", "keep rules"},
	Credentials:   {"credentials", "backup_credentials", "backup credentials"},
	JobFiles:      {"job_files", "jobs", "jobs"},
	JobKeys:       {"job_keys", "jobs", "job keys"},
	Finalizer:     {"finalizer", "finalizer_switch", "the finalizer's switch"},
	LastResort:    {"last_resort", "last_resort", "the last resort"},
}

// Tag is the topic's name in a struct tag.
func (t Topic) Tag() string { return topics[t].tag }

// Group is the topic's name in manager.own_settings.
func (t Topic) Group() string { return topics[t].group }

func (t Topic) String() string { return topics[t].text }

// MayDiffer reports whether each host may have its own value, provided that the value works.
func (t Topic) MayDiffer() bool { return t == Credentials || t == JobKeys }

// Groups returns the values that manager.own_settings accepts.
func Groups() (groups []string) {
	for t := range NumTopics {
		groups = append(groups, t.Group())
	}
	return slices.Compact(groups)
}
