package api

import (
	"slices"
	"strings"
	"time"

	"roundtable/cluster/health"
	"roundtable/fsm"
)

// recent is how long an alarm without a lasting cause is shown. After that it is left to the history.
const recent = time.Hour

// reportsConfigOK is the entry version of the first release that has health.Report.ConfigOK.
const reportsConfigOK = 5

// configProblem is a problem that a member reports until it is fixed. Its alarm in the history has the details, unless
// there was no quorum to record it or newer lines have replaced it.
type configProblem struct {
	flag    health.Problems
	code    code
	subject string
	prefix  string // of the alarm's text
	text    string // in place of the alarm's
	hint    string
}

const checkConfigHint = "roundtable config check, on that member's host"

// configProblems lists them. An alarm belongs to the first one that matches.
var configProblems = []configProblem{
	{
		health.ConfigInvalid, "alarm.config", "config.toml", health.ConfigRefused,
		"has an invalid config.toml, and its manager will not start with it", checkConfigHint,
	},
	{
		health.BackupFileMissing, "alarm.backup", "backup files", health.BackupFilesMissing,
		"cannot use a file that its backups need", checkConfigHint,
	},
	{
		health.ConfigMapUnreadable, "alarm.config", "ConfigMap", "node.config_map: ",
		"cannot read its ConfigMap: see its log", "",
	},
	{
		health.NodeConfigInvalid, "alarm.config", "node configuration", "",
		"has an invalid configuration for nodeos: see its log", "",
	},
}

// problemOf returns the problem that an alarm is about; nil for another alarm.
func problemOf(e fsm.Event) *configProblem {
	for i, p := range configProblems {
		if e.Kind == string(p.code) && strings.HasPrefix(e.Text, p.prefix) {
			return &configProblems[i]
		}
	}
	return nil
}

// pastAlarms reports the alarms of the history that still apply, the newest of each kind about each subject, and the
// configuration problems that the history lacks.
func (v sight) pastAlarms(say sayer) {
	seen, said := map[identity]bool{}, map[identity]bool{}
	for _, e := range slices.Backward(v.state.History) {
		if !pastAlarm(e) {
			continue
		}
		id, problem := identity{code: e.Kind, subject: e.Subject}, problemOf(e)
		if _, member := v.state.Members[e.Subject]; member {
			id.member, id.subject = e.Subject, ""
			if problem != nil {
				id.subject = problem.subject
			}
		}
		if seen[id] {
			continue
		}
		if seen[id] = true; !v.applies(e) {
			continue
		}
		said[id] = true
		name := strings.ToUpper(strings.TrimPrefix(e.Kind, "alarm."))
		d := say(code(e.Kind), "%s at %s: %s %s", name, stamp(e.At), e.Subject, e.Text).since(e.At).of(id.member).about(id.subject)
		if problem != nil {
			d.Hint = problem.hint
		}
	}
	for _, id := range v.state.MemberIDs() {
		for _, p := range configProblems {
			if v.peers[id].Report.Problems&p.flag != 0 && !said[identity{string(p.code), id, p.subject}] {
				say(p.code, "member %s %s", id, p.text).of(id).about(p.subject).hint("%s", p.hint)
			}
		}
	}
}

// pastAlarm reports whether a line of the history is an alarm that no other function here covers.
func pastAlarm(e fsm.Event) bool {
	return strings.HasPrefix(e.Kind, "alarm.") && e.Kind != "alarm.finality"
}

// applies reports whether an alarm is still shown: for as long as the member's last report shows its cause, or for an hour
// if no report can tell.
func (v sight) applies(e fsm.Event) bool {
	if present, known := v.cause(e); known {
		return present
	}
	return v.now.UnixMilli()-e.At < recent.Milliseconds()
}

// cause reports whether the cause of an alarm is still present, and whether that is known.
func (v sight) cause(e fsm.Event) (present, known bool) {
	m, member := v.state.Members[e.Subject]
	r, problem := v.peers[e.Subject].Report, problemOf(e)
	switch {
	case !member:
		return false, problem != nil // it was removed
	case r.At == 0:
		return false, false
	case problem != nil && r.Problems&problem.flag != 0:
		return true, true
	case problem != nil && problem.flag&(health.ConfigInvalid|health.BackupFileMissing) != 0:
		if r.ConfigOK || r.Problems != 0 {
			return false, true
		}
		return true, m.EntryVersion >= reportsConfigOK && e.At >= m.Started
	case problem != nil:
		return false, m.EntryVersion > reportsConfigOK && r.At > e.At // an older member does not report these
	case keepsNodeDown(e):
		ranSince := r.Head.Slot != 0 && r.Head.Slot.UnixMilli() > e.At
		return !ranSince, ranSince || r.Node != "running" && e.At >= m.Started
	}
	return false, false
}

// keepsNodeDown reports whether an alarm says that a node cannot start.
func keepsNodeDown(e fsm.Event) bool {
	return e.Kind == "alarm.dirty" || strings.HasPrefix(e.Text, "the node is not started")
}

// configOK reports whether a member's configuration is usable according to its last report, and whether that is known.
func (v sight) configOK(id string) (ok, known bool) {
	r := v.peers[id].Report
	return r.ConfigOK && r.Problems == 0,
		r.At != 0 && (r.ConfigOK || r.Problems != 0 || v.state.Members[id].EntryVersion >= reportsConfigOK)
}
