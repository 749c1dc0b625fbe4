package status

import (
	"slices"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
)

const (
	// maxRecordAge leaves the daily record an hour to be saved.
	maxRecordAge = 25 * time.Hour
	// maxRecordFailure is how long saving may fail without an alert.
	maxRecordFailure = 10 * time.Minute
	// maxUnsavedGeneration is the same after a takeover, when the jobs wait for the record.
	maxUnsavedGeneration = time.Minute

	noSaverText = "no running member has both the CA key and a repository"
)

// savingReport sums up the members' reports. One member's problem counts until another has saved in its place. known is
// false if no member has a repository.
func (s *Snapshot) savingReport() (sum health.Record, known bool) {
	var working []health.Record
	for _, id := range s.State.MemberIDs() {
		p := s.Peers[id]
		r := p.Report.Record
		known = known || len(p.Report.Repositories) > 0
		sum.Saved = max(sum.Saved, r.Saved)
		switch {
		case !p.Alive:
		case r.Problem != "" && sum.Problem == "":
			sum.Problem = id + ": " + r.Problem
			sum.Since = r.Since
		case r.CanSave && r.Problem == "":
			working = append(working, r)
		}
	}
	if slices.ContainsFunc(working, func(r health.Record) bool { return r.Saved >= sum.Since }) {
		return health.Record{CanSave: true, Saved: sum.Saved}, known
	}
	if sum.Problem == "" {
		sum.Problem = noSaverText
	}
	return sum, known
}

func (s *Snapshot) record() *wire.Record {
	r, known := s.savingReport()
	if !known || s.State.Hold != nil {
		return nil
	}
	view := &wire.Record{SavedAt: wire.FormatMillis(r.Saved), AgeSeconds: -1, Problem: r.Problem}
	if r.Saved != 0 {
		view.AgeSeconds = max(FormatSeconds(r.Saved, s.Now.UnixMilli()), 0)
	}
	return view
}

func (s *Snapshot) hold() *wire.Hold {
	h := s.State.Hold
	if h == nil {
		return nil
	}
	return &wire.Hold{
		Since: wire.FormatMillis(h.At), Record: h.Record, SavedAt: wire.FormatMillis(h.Saved),
		TakenOverAt: wire.FormatMillis(h.Later),
	}
}

// checkRecord reports a record that is missing. A cluster that has never had the CA key cannot save itself, which is
// no alert.
func (s *Snapshot) checkRecord(alerts *Alerts) {
	r, known := s.savingReport()
	generation := s.State.Generation
	switch {
	case generation.Unsaved != nil && s.age(generation.Number) > maxUnsavedGeneration:
		alerts.Add(wire.AlertRecordMissing, "the takeover is not recorded in a repository, so no job runs").
			optionalDetail(": ", r.Problem).Since(generation.Number)
	case !known:
	case r.Since != 0 && s.age(r.Since) > maxRecordFailure:
		alerts.Add(wire.AlertRecordMissing, "the cluster cannot save its record").Detail(": %s", r.Problem).Since(r.Since)
	case r.Saved != 0 && s.age(r.Saved) > maxRecordAge:
		alerts.Add(wire.AlertRecordMissing, "the cluster's newest record is from %s", timeText(r.Saved)).
			optionalDetail(": ", r.Problem)
	}
}

func (s *Snapshot) checkHold(alerts *Alerts) {
	const effect = ", so it signs, pays and sends nothing"
	h := s.State.Hold
	if h == nil {
		return
	}
	if h.Later != 0 {
		alerts.Add(wire.AlertHeld, "the cluster is held, because another took over at %s", timeText(h.Later)).
			Detail(effect + "; stop these hosts, unless that cluster is gone").Since(h.At)
		return
	}
	d := alerts.Add(wire.AlertHeld, "the cluster is held since it was restored").Detail(effect).Since(h.At)
	if !s.NoProducer() && s.judge().Verdict == wire.VerdictOut { // so that it stands before the missed slots
		d.Severity(wire.Critical)
	}
	if health.HasNewerRecord(s.State, s.Peers) {
		d.Detail("; the repository has a newer record by now, so restore again before a takeover")
		return
	}
	d.Detail("; to begin, make sure that the old hosts are off").Hint(hintTakeover)
}
