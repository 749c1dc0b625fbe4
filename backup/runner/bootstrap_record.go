package runner

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"time"

	"roundtable/backup/runner/startplan"
	"roundtable/config"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// A changed key in [bootstrap] may be a moved home, a mirror, or a newer snapshot for another host, so it never replaces
// the data of a node that has a state. For a node without one, a source that it has never started from comes before the
// other choices. The record tells which those are.

// bootstrapRecord is HOME/backup/bootstrap.json: the sources that the node has started from, or no longer needs.
type bootstrapRecord struct {
	Applied []string `json:"applied"` // their labels
}

const bootstrapRecordFile = "bootstrap.json"

func (s *starter) bootstrapPath() string { return s.paths.Journal(bootstrapRecordFile) }

func readBootstrapRecord(path string) (b bootstrapRecord, err error) {
	b, _, err = durable.Load[bootstrapRecord](path)
	if errors.Is(err, fs.ErrPermission) {
		return b, hint.With(err, "the home's owner must be able to read this file")
	}
	return b, hint.With(err, "delete this file")
}

// sourceLabel is the label under which the configured source is recorded; "" if none is configured.
func sourceLabel(b config.Bootstrap) string {
	switch {
	case b.Backup != "":
		return "backup " + b.Backup
	case b.Snapshot != "":
		return "chain snapshot " + redacted(b.Snapshot)
	}
	return ""
}

// bootstrapLabel is the label under which a source is recorded; "" if it cannot be derived from the configuration.
func bootstrapLabel(source startplan.Source, b config.Bootstrap) string {
	switch source {
	case startplan.Named:
		return sourceLabel(b)
	case startplan.Archive:
		return "archive " + redacted(b.Archive)
	case startplan.Script:
		return "script " + b.Script
	case startplan.Genesis:
		return "genesis " + b.Genesis
	default:
		return ""
	}
}

// isApplied reports whether the record has a configured source.
func (v survey) isApplied(kind startplan.Source) bool {
	b := v.bootstrap
	applied := v.bootstrapRecord.Applied
	if kind == startplan.Named && namesBackup(b) { // either key may have its id
		id := cmp.Or(b.Backup, b.Snapshot)
		return slices.Contains(applied, sourceLabel(config.Bootstrap{Backup: id})) ||
			slices.Contains(applied, sourceLabel(config.Bootstrap{Snapshot: id}))
	}
	return slices.Contains(applied, bootstrapLabel(kind, b))
}

func namesBackup(b config.Bootstrap) bool { return b.Backup != "" || !b.SnapshotFile() }

// markBootstrapApplied records a source, so that it no longer counts as new.
func (s *starter) markBootstrapApplied(label string) error {
	s.recording.Lock()
	defer s.recording.Unlock()
	record, err := readBootstrapRecord(s.bootstrapPath())
	if err != nil || slices.Contains(record.Applied, label) {
		return err
	}
	record.Applied = append(record.Applied, label)
	if err := durable.Save(s.bootstrapPath(), record); err != nil {
		return err
	}
	s.step("note the bootstrap")
	return nil
}

// endNamedSource records that the node runs without the snapshot or backup in [bootstrap], and says so once. That source
// would otherwise still count as new when the node loses its data, however old it is by then.
func (s *starter) endNamedSource() {
	v := survey{bootstrap: s.cfg().Bootstrap}
	var err error
	v.bootstrapRecord, err = readBootstrapRecord(s.bootstrapPath())
	if err != nil || !v.hasNewSource() { // holdForBootstrap reports a damaged record
		return
	}
	label := sourceLabel(v.bootstrap)
	s.log.Warn("the source in [bootstrap] is not applied: the node has data",
		"source", label, "hint", replaceHint(v.bootstrap))
	if err := s.markBootstrapApplied(label); err != nil {
		s.log.Warn("cannot record that the source in [bootstrap] no longer applies", logkey.Err, err)
	}
}

// hasNewSource reports whether [bootstrap] names a snapshot or backup that is not in the record.
func (v survey) hasNewSource() bool {
	return sourceLabel(v.bootstrap) != "" && !v.isApplied(startplan.Named)
}

// replaceHint names the request that replaces a node's data by the source in b.
func replaceHint(b config.Bootstrap) string {
	const advice = "to replace the node's data, run: roundtable backup restore "
	if namesBackup(b) {
		return advice + "ID --member MEMBER"
	}
	return advice + "--snapshot FILE|URL"
}

// CheckSourceApplies returns an error if [bootstrap] names a new snapshot or backup, which a node with this setup does
// not use because it has a state. It writes nothing.
func CheckSourceApplies(c *config.Config, s node.Setup) error {
	paths := pathsOf(c)
	paths.Setup = func() node.Setup { return s }
	v, _ := newSurvey(paths, time.Now()) // PreviewOrigin reports unreadable data
	if v.state() != startplan.Good || !v.hasNewSource() {
		return nil
	}
	return hint.New("the new source in [bootstrap] is not applied, because the node has data", replaceHint(c.Bootstrap))
}
