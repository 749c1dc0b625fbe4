package reading

import (
	"strconv"
	"time"

	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/internal/textutil"
)

const (
	// maxLag is how many blocks a reader may be behind its node: ten seconds' worth.
	maxLag = 20
	// maxUploadDelay is how long a file may wait for upload. It allows for a few retries.
	maxUploadDelay = 5 * time.Minute
)

// rule returns the alert rule for readers. No alert is critical, because readers do not affect production.
func rule() status.Rule { return status.Rule{Check: check} }

func check(s *status.Snapshot, alerts *status.Alerts) {
	for _, id := range s.State.MemberIDs() {
		if !s.State.Members[id].Reader || !s.Peers[id].Alive { // the member_down alert covers an unreachable member
			continue
		}
		m := s.Member(id)
		r := reportedReader{ReaderSummary: *m.Reader, member: m, alerts: alerts}
		r.checkProcess()
		r.checkHold()
		r.checkSettings()
		if r.Known() {
			r.checkLag()
			r.checkFiles()
		}
	}
}

type reportedReader struct {
	wire.ReaderSummary
	member wire.Member
	alerts *status.Alerts
}

// add raises an alert. The member's ID is passed as the first format argument.
func (r reportedReader) add(code, format string, args ...any) *status.Draft {
	return r.alerts.Add(code, format, append([]any{r.member.ID}, args...)...).Member(r.member.ID)
}

func (r reportedReader) checkProcess() {
	var d *status.Draft
	switch r.State {
	case wire.ReaderRunning:
		if r.ListenFailed {
			r.add(wire.AlertReaderNotListening, "reader %s cannot listen for gRPC clients").Detail("; it keeps reading")
		}
		return
	case wire.ReaderFinished:
		return
	case wire.ReaderFailed:
		d = r.add(wire.AlertReaderDown, "reader %s has failed").Severity(wire.Warning)
	case wire.ReaderStarting, wire.ReaderStopping, wire.ReaderStopped:
		d = r.add(wire.AlertReaderDown, "reader %s is not running").Detail(": it is %s", r.State)
	default: // includes states added by newer versions
		d = r.add(wire.AlertReaderDown, "reader %s does not report its state")
	}
	// On an error, skip the alert's grace period: a crash-looping process is never down for that long at once.
	if r.Error != "" {
		d.Detail(": %s", r.Error).Severity(wire.Warning)
	}
	if r.Held == wire.HeldForFailure {
		d.Detail("; its node stays stopped meanwhile")
	}
}

func (r reportedReader) checkHold() {
	const text = "the node of reader %s is held"
	switch r.Held {
	case wire.HeldForBacklog:
		r.add(wire.AlertReaderHeld, text).Detail(" until the reader has caught up with the deep-mind output")
	case wire.HeldForSpool:
		r.add(wire.AlertReaderHeld, text).Detail(" until the waiting files are uploaded")
	}
}

func (r reportedReader) checkSettings() {
	switch r.Advice {
	case wire.AdviceNoConsole:
		r.add(wire.AlertReaderSetting, "the node of reader %s cannot pass a block").
			Detail(": a contract has printed more than nodeos can write to the deep-mind log").
			Command("; set console = false under [reader] in its config.toml, and run there: ", "roundtable reload")
	case wire.AdviceOneBlocks:
		r.add(wire.AlertReaderSetting, "reader %s serves a relayer without one-block files").
			Detail(": a relayer that misses blocks for too long stops permanently").
			Detail("; set one_blocks = true and prune_one_blocks = true under [reader] in its config.toml")
	}
}

func (r reportedReader) checkLag() {
	lag := r.Behind(r.member.Head.Num)
	if r.State != wire.ReaderRunning || lag <= maxLag {
		return
	}
	d := r.add(wire.AlertReaderBehind, "reader %s is behind its node")
	if r.Head == 0 {
		d.Detail(": it has no block yet, and the node is at %d", r.member.Head.Num)
	} else {
		d.Detail(" by %d blocks", lag)
	}
}

func (r reportedReader) checkFiles() {
	if r.Missing > 0 {
		d := r.add(wire.AlertReaderGap, "reader %s has a gap").Detail(": it is missing %s", count(int(r.Missing), "block"))
		if r.Replaying {
			d.Detail(", which its node is replaying").Planned(true)
		}
	}
	if age := time.Duration(r.SpoolSeconds) * time.Second; age > maxUploadDelay {
		r.add(wire.AlertReaderUploads, "the uploads of reader %s are late").
			Detail(": a file has been waiting for %s", textutil.FormatDuration(age))
	}
	if r.Conflicts > 0 {
		d := r.add(wire.AlertReaderConflict, "the store of reader %s has damaged or foreign blocks").
			Detail(" in %s", count(r.Conflicts, "file"))
		if r.FirstConflict != "" {
			d.Detail(" (%s)", r.FirstConflict)
		}
		d.Detail("; nothing is overwritten")
	}
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return strconv.Itoa(n) + " " + noun + "s"
}
