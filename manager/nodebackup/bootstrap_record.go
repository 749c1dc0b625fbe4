package nodebackup

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/config"
	"roundtable/durable"
	"roundtable/internal/antelope/nodedirs"
	"roundtable/internal/antelope/snapshotfile"
	"roundtable/internal/feature/source"
	"roundtable/internal/lib/hint"
	"roundtable/logkey"
	"roundtable/manager/nodebackup/internal/nodedata"
	"roundtable/manager/nodebackup/internal/startplan"
)

// A [bootstrap] source is applied once. It is new only if both its name and its content are: a moved home, a corrected
// path and a renamed file change only the name, and a provider's "latest" file changes only the content.

// bootstrapRecord is HOME/backup/bootstrap.json: the sources that the node has started from, or no longer needs.
type bootstrapRecord struct {
	Applied []string               `json:"applied"`         // their labels; earlier releases know nothing else
	Marks   map[string]sourceMarks `json:"marks,omitempty"` // by label
}

// sourceMarks identify a source whatever its label. An empty field is unknown.
type sourceMarks struct {
	FromHome string `json:"from_home,omitempty"` // a file's path, relative to the home
	Content  string `json:"content,omitempty"`   // see contentMark
	Block    string `json:"block,omitempty"`     // the id of a chain snapshot's block
	Query    string `json:"query,omitempty"`     // a short hash of a URL's query, which may be secret
}

const bootstrapRecordFile = "bootstrap.json"

func (s *starter) bootstrapPath() string { return s.paths.Journal(bootstrapRecordFile) }

func readBootstrapRecord(path string) (b bootstrapRecord, err error) {
	err = readJSON(path, &b)
	if errors.Is(err, fs.ErrPermission) {
		return b, hint.With(err, "the home's owner must be able to read this file")
	}
	return b, hint.With(err, "remove bootstrap.snapshot and bootstrap.backup from config.toml, and only then delete "+
		"this file; otherwise they will replace the node's data again")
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

// locatedSources are the sources whose labels may end in a path or a URL. The genesis has a record of its own.
var locatedSources = []startplan.Source{startplan.Named, startplan.Archive, startplan.Script}

// locationOf returns the path or URL of a configured source, or "" if it has none.
func locationOf(kind startplan.Source, b config.Bootstrap) string {
	switch {
	case kind == startplan.Named && b.Backup == "" && b.SnapshotFile():
		return b.Snapshot
	case kind == startplan.Archive:
		return b.Archive
	case kind == startplan.Script:
		return b.Script
	}
	return ""
}

// pathIn returns the absolute path at the end of a label, or "".
func pathIn(label string) string {
	if _, path, found := strings.Cut(label, " /"); found {
		return "/" + path
	}
	return ""
}

// marksOf inspects the source at a path or URL. It contacts no server.
func marksOf(location, home string) sourceMarks {
	if source.IsURL(location) {
		_, query, _ := strings.Cut(location, "?")
		sum := sha256.Sum256([]byte(query))
		return sourceMarks{Query: fmt.Sprintf("%x", sum[:4])}
	}
	if !filepath.IsAbs(location) {
		return sourceMarks{}
	}
	marks := sourceMarks{FromHome: pathFromHome(location, home), Content: contentMark(location)}
	if marks.Content != "" {
		_, marks.Block = snapshotfile.Block(location)
	}
	return marks
}

// pathFromHome returns a file's path relative to the home, even if a link leads to only one of them.
func pathFromHome(path, home string) string {
	if !nodedirs.Within(path, home) {
		path = filepath.Join(nodedirs.Resolve(filepath.Dir(path)), filepath.Base(path))
		home = nodedirs.Resolve(home)
	}
	relative, _ := filepath.Rel(home, path) // both are absolute
	return relative
}

// contentSample is how much of each end of a file identifies it. A snapshot begins with its block, a compressed file
// ends with a checksum, and reading a whole archive would take hours.
const contentSample = 1 << 20

// contentMark returns a hash of a file's size and of both its ends, or "" if it cannot be read.
func contentMark(path string) string {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() { // opening a pipe would block
		return ""
	}
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	hash := sha256.New()
	for _, offset := range []int64{0, max(info.Size()-contentSample, 0)} {
		if _, err := io.Copy(hash, io.NewSectionReader(f, offset, contentSample)); err != nil {
			return ""
		}
	}
	return fmt.Sprintf("%d-%x", info.Size(), hash.Sum(nil))
}

// matches reports whether two sources are known to be the same file, or to have the same content.
func (m sourceMarks) matches(other sourceMarks) bool {
	same := func(a, b string) bool { return a != "" && a == b }
	return same(m.FromHome, other.FromHome) || same(m.Content, other.Content) || same(m.Block, other.Block)
}

// isApplied reports whether the record has a configured source, under any name.
func (v survey) isApplied(kind startplan.Source) bool {
	record := v.bootstrapRecord
	label := bootstrapLabel(kind, v.bootstrap)
	if slices.Contains(record.Applied, label) {
		return true
	}
	path := locationOf(kind, v.bootstrap)
	if kind == startplan.Named && path == "" { // a backup's id, which either key may name
		id := cmp.Or(v.bootstrap.Backup, v.bootstrap.Snapshot)
		return slices.Contains(record.Applied, sourceLabel(config.Bootstrap{Backup: id})) ||
			slices.Contains(record.Applied, sourceLabel(config.Bootstrap{Snapshot: id}))
	}
	if len(record.Applied) == 0 || !filepath.IsAbs(path) {
		return false
	}
	own := marksOf(path, v.paths.Config().Manager.Home)
	return slices.ContainsFunc(record.Applied, func(applied string) bool {
		if !strings.HasPrefix(applied, strings.TrimSuffix(label, path)) { // another kind of source
			return false
		}
		if marks, known := record.Marks[applied]; known {
			return marks.matches(own)
		}
		return v.mayHaveBeenAt(pathIn(applied), path, own)
	})
}

// mayHaveBeenAt reports whether the file at path, which has the marks own, may be the one that an earlier release
// recorded only by its former path. In doubt it is, so that the node keeps its data.
func (v survey) mayHaveBeenAt(former, path string, own sourceMarks) bool {
	if former == "" {
		return false
	}
	marks := marksOf(former, v.paths.Config().Manager.Home)
	if marks.Content != "" && own.Content != "" {
		return marks.matches(own)
	}
	if filepath.Base(former) == filepath.Base(path) {
		return true
	}
	if own.Block == "" {
		return false
	}
	block, _ := snapshotfile.Block(path)
	return v.logs.blocks.First == block+1 // the node's block log began at this snapshot
}

// add records a source. It keeps the marks that are already known.
func (r *bootstrapRecord) add(label string, marks sourceMarks) {
	if !slices.Contains(r.Applied, label) {
		r.Applied = append(r.Applied, label)
	}
	if _, known := r.Marks[label]; !known {
		r.Marks[label] = marks
	}
}

// changeBootstrapRecord edits the record, and writes it if that has changed it.
func (s *starter) changeBootstrapRecord(edit func(*bootstrapRecord)) error {
	s.recording.Lock()
	defer s.recording.Unlock()
	record, err := readBootstrapRecord(s.bootstrapPath())
	if err != nil {
		return err
	}
	if record.Marks == nil {
		record.Marks = map[string]sourceMarks{}
	}
	before, _ := json.MarshalIndent(record, "", "  ") // cannot fail
	edit(&record)
	text, _ := json.MarshalIndent(record, "", "  ") // cannot fail
	if slices.Equal(text, before) {
		return nil
	}
	if err := durable.Write(s.bootstrapPath(), append(text, '\n')); err != nil {
		return err
	}
	s.step("note the bootstrap")
	return nil
}

// markBootstrapApplied records that the node started successfully from a source, so that it is not applied again.
func (s *starter) markBootstrapApplied(swap nodedata.Swap) error {
	c := s.cfg()
	location := pathIn(swap.Backup)
	for _, kind := range locatedSources {
		if bootstrapLabel(kind, c.Bootstrap) == swap.Backup {
			location = locationOf(kind, c.Bootstrap)
		}
	}
	marks := marksOf(location, c.Manager.Home)
	if swap.Snapshot != "" { // unlike the source, it is never compressed
		_, marks.Block = snapshotfile.Block(swap.Snapshot)
	}
	return s.changeBootstrapRecord(func(r *bootstrapRecord) {
		delete(r.Marks, swap.Backup) // a node that lost its data may have started from later content
		r.add(swap.Backup, marks)
	})
}

// endNamedSource records that the node runs on restored data. A snapshot or backup in [bootstrap] that it has never
// started from would otherwise replace that data at the manager's next start.
func (s *starter) endNamedSource() {
	c := s.cfg()
	label := sourceLabel(c.Bootstrap)
	if label == "" {
		return
	}
	err := s.changeBootstrapRecord(func(r *bootstrapRecord) {
		if !slices.Contains(r.Applied, label) {
			s.log.Info("the source in [bootstrap] no longer applies: the node runs on restored data", "source", label)
			r.add(label, marksOf(locationOf(startplan.Named, c.Bootstrap), c.Manager.Home))
		}
	})
	if err != nil {
		s.log.Warn("cannot record that the source in [bootstrap] no longer applies", logkey.Err, err)
	}
}

const reapplyHint = "to replace the node's data, run roundtable backup restore --snapshot"

// refreshBootstrapRecord adds the present labels of applied sources, so that an earlier release recognizes them too,
// and the marks that such a release did not record.
func (s *starter) refreshBootstrapRecord() {
	v, _ := s.survey() // unreadable logs identify no source
	if len(v.bootstrapRecord.Applied) == 0 {
		return
	}
	home := s.cfg().Manager.Home
	err := s.changeBootstrapRecord(func(r *bootstrapRecord) {
		for _, kind := range locatedSources {
			if location := locationOf(kind, v.bootstrap); location != "" && v.isApplied(kind) {
				s.recognize(r, kind, bootstrapLabel(kind, v.bootstrap), marksOf(location, home))
			}
		}
		for _, label := range r.Applied {
			if _, known := r.Marks[label]; !known && pathIn(label) != "" {
				r.Marks[label] = marksOf(pathIn(label), home)
			}
		}
	})
	if err != nil {
		s.log.Warn("cannot update the record of [bootstrap]", logkey.Err, err)
	}
}

// recognize records an applied source as it is configured now, and tells the operator once that its change has no
// effect. A URL's query does not make it a new source, since a renewed key or signature must not replace good data.
func (s *starter) recognize(r *bootstrapRecord, kind startplan.Source, label string, now sourceMarks) {
	if !slices.Contains(r.Applied, label) {
		s.log.Info("the source in [bootstrap] was already applied under another path", "source", label, "hint", reapplyHint)
	}
	r.add(label, now)
	marks := r.Marks[label]
	if marks.Query != now.Query && kind == startplan.Named {
		s.log.Warn("bootstrap.snapshot is not applied again: only the query of its URL has changed",
			"source", label, "hint", reapplyHint)
	}
	marks.Query = now.Query
	r.Marks[label] = marks
}
