package api

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"roundtable/clock"
)

// code names what an alert is about. Programs rely on the names: none may change. openapi.yaml has a table of them.
type code string

// The codes. Those of alarms in the history are their kinds, such as alarm.dirty.
const (
	doubleSigned    code = "double_signed"
	gateSealed      code = "gate_sealed"
	noHolder        code = "no_holder"
	holderSilent    code = "holder_silent"
	holderUnfit     code = "holder_unfit"
	holderPaused    code = "holder_paused"
	holderWithholds code = "production_withheld"
	noLeader        code = "no_leader"
	producedOutside code = "produced_outside"
	restlessLeaders code = "leader_flapping"
	farApart        code = "members_far_apart"
	finalityStands  code = "finality_stands"
	finalizerSilent code = "finalizer_silent"
	finalizerSetup  code = "finalizer_setup"
	finalizerUnsure code = "finalizer_unchecked"
	memberDown      code = "member_down"
	memberUnfit     code = "member_unfit"
	noStandby       code = "no_standby"
	noMargin        code = "no_quorum_margin"
	noMajority      code = "no_majority"
	oneMember       code = "one_member"
	twoMembers      code = "two_members"
	fewerVoters     code = "members_without_vote"
	voteTaken       code = "vote_taken"
	unconfirmed     code = "member_unconfirmed"
	removedRuns     code = "removed_member_runs"
	notScheduled    code = "not_scheduled"
	slotsMissed     code = "slots_missed"
	slotsUncounted  code = "slots_not_counted"
	keyMissing      code = "signing_key_missing"
	keyRetained     code = "signing_key_retained"
	keyFileProblem  code = "key_file_problem"
	weakFence       code = "weak_fence"
	certificateEnds code = "certificate_ends"
	configFailed    code = "configuration_failed"
	configWaits     code = "configuration_waits"
	maintenanceOn   code = "maintenance"
	backupDamaged   code = "backup_damaged"
	backupFailed    code = "backup_failed"
	catalogueFull   code = "catalogue_full"
	planFailed      code = "plan_failed"
	planLate        code = "plan_late"
	nodeSilent      code = "node_without_blocks"
	chainStands     code = "chain_stands"
	diskFull        code = "disk_full"
	stateFull       code = "state_full"
	dataKept        code = "data_set_aside"
)

// kind is what the alerts of one code have in common.
type kind struct {
	severity string
	patience time.Duration // until then it is one degree milder
	link     string        // to the manual, relative to docs
	hint     string        // a command, unless the alert has a better one
}

// kinds is what each code means. A critical alert turns the whole page red, and a check of the cluster fails with it: it is for
// lost production and a broken promise. What is over in a moment, as each planned handoff and restart has it, needs patience.
var kinds = map[code]kind{
	doubleSigned:    {Critical, 0, "troubleshooting.md#somebody-else-signs", "roundtable history --kind alarm"},
	gateSealed:      {Critical, 0, "troubleshooting.md#somebody-else-signs", "roundtable history --kind alarm"},
	noHolder:        {Critical, 0, "troubleshooting.md#no-member-may-sign", "roundtable members"},
	holderSilent:    {Warning, 0, "how-it-works.md#what-happens-when-something-fails", ""},
	holderUnfit:     {Critical, 5 * time.Second, "troubleshooting.md#a-standby-is-not-fit", "roundtable handoff --when now --wait"},
	holderPaused:    {Critical, 5 * time.Second, "troubleshooting.md#troubleshooting", "roundtable handoff --when now --wait"},
	holderWithholds: {Critical, 5 * time.Second, "troubleshooting.md#finality-stands-still", ""},
	noLeader:        {Critical, 5 * time.Second, "troubleshooting.md#lost-quorum", "roundtable raft --all"},
	producedOutside: {Info, 0, "troubleshooting.md#another-node-produces", "roundtable takeover"},
	restlessLeaders: {Warning, 0, "monitoring.md#alert-leaderflapping", "roundtable raft --all"},
	farApart:        {Warning, 0, "troubleshooting.md#members-far-apart", ""},
	finalityStands:  {Warning, 0, "troubleshooting.md#finality-stands-still", ""},
	finalizerSilent: {Warning, 0, "operate.md#finalizer-keys", ""},
	finalizerSetup:  {Warning, 0, "operate.md#finalizer-keys", ""},
	finalizerUnsure: {Warning, 10 * time.Minute, "operate.md#finalizer-keys", ""},
	memberDown:      {Warning, 3 * time.Second, "troubleshooting.md#a-member-is-down", ""},
	memberUnfit:     {Warning, time.Minute, "troubleshooting.md#a-standby-is-not-fit", "roundtable members"},
	noStandby:       {Warning, time.Minute, "troubleshooting.md#a-standby-is-not-fit", "roundtable members"},
	noMargin:        {Warning, 0, "troubleshooting.md#a-member-is-down", ""},
	noMajority:      {Critical, 5 * time.Second, "troubleshooting.md#lost-quorum", "roundtable raft --all"},
	oneMember:       {Warning, 0, "operate.md#add-a-member", "roundtable member add ID"},
	twoMembers:      {Warning, 0, "operate.md#witness", "roundtable member add ID"},
	fewerVoters:     {Warning, time.Minute, "operate.md#votes-and-leadership", "roundtable raft --all"},
	voteTaken:       {Info, 0, "operate.md#votes-and-leadership", ""},
	unconfirmed:     {Info, 0, "operate.md#add-a-member", ""},
	removedRuns:     {Warning, time.Minute, "operate.md#remove-a-member", ""},
	notScheduled:    {Warning, 0, "troubleshooting.md#missed-slots", "roundtable round"},
	slotsMissed:     {Warning, 0, "troubleshooting.md#missed-slots", "roundtable round"},
	slotsUncounted:  {Warning, 0, "monitoring.md#alert-slotsnotcounted", "roundtable round"},
	keyMissing:      {Warning, 0, "security.md#producer-key", ""},
	keyRetained:     {Warning, 0, "security.md#producer-key", ""},
	keyFileProblem:  {Warning, 0, "security.md#producer-key", ""},
	weakFence:       {Warning, 0, "troubleshooting.md#replace-a-member", ""},
	certificateEnds: {Warning, 0, "security.md#certificates", ""},
	configFailed:    {Warning, 0, "operate.md#change-nodeos-configuration", "roundtable history --kind operation"},
	configWaits:     {Warning, time.Hour, "operate.md#change-nodeos-configuration", "roundtable rollout"},
	maintenanceOn:   {Warning, 2 * time.Hour, "operate.md#maintenance", "roundtable maintenance off"},
	backupDamaged:   {Warning, 0, "monitoring.md#alert-backupdamaged", ""},
	backupFailed:    {Warning, 0, "monitoring.md#alert-backupfailed", ""},
	catalogueFull:   {Warning, 0, "monitoring.md#alert-cataloguefull", "roundtable backup list"},
	planFailed:      {Warning, 0, "monitoring.md#alert-planmissed", ""},
	planLate:        {Warning, 0, "monitoring.md#alert-planmissed", ""},
	nodeSilent:      {Warning, time.Minute, "monitoring.md#alert-nodebehind", ""},
	chainStands:     {Warning, 0, "troubleshooting.md#finality-stands-still", "roundtable members"},
	diskFull:        {Critical, 10 * time.Minute, "monitoring.md#alert-diskfull", ""},
	stateFull:       {Critical, 10 * time.Minute, "monitoring.md#alert-statedatabasefull", ""},
	dataKept:        {Warning, 0, "backups.md#data-that-is-set-aside", ""},

	"alarm.doubled":    {Critical, 0, "troubleshooting.md#somebody-else-signs", "roundtable history --kind alarm"},
	"alarm.superseded": {Critical, 0, "troubleshooting.md#lost-quorum", "roundtable raft --all"},
	"alarm.backup":     {Warning, 0, "backups.md#errors", ""},
	"alarm.blocks":     {Warning, 0, "troubleshooting.md#all-hosts-were-down", ""},
	"alarm.bootstrap":  {Warning, 0, "troubleshooting.md#start-a-node-from-a-chain-snapshot", ""},
	"alarm.config":     {Warning, 0, "operate.md#change-configtoml", ""},
	"alarm.dirty":      {Warning, 0, "troubleshooting.md#nodeos-is-down", ""},
	"alarm.join":       {Warning, 0, "security.md#tokens", "roundtable token list"},
	"alarm.votes":      {Warning, 0, "troubleshooting.md#lost-record-of-votes", ""},
}

// unknownAlarm is what an alarm of a newer member's counts as.
var unknownAlarm = kind{Warning, 0, "troubleshooting.md#troubleshooting", "roundtable history --kind alarm"}

var milder = map[string]string{Critical: Warning, Warning: Info, Info: Info}

// sayer adds an alert. What it returns is for what not every alert has.
type sayer func(c code, format string, args ...any) *draft

// draft is an alert on its way.
type draft struct {
	Alert
	kind  kind
	begun int64 // Unix ms; 0: not known
	exact bool  // begun is the same at each look
	asked bool  // an operator asked for what causes it
}

func (d *draft) of(member string) *draft {
	d.Member = member
	return d
}

// about names what it is about besides a member. No two alerts of a code have the same member and subject.
func (d *draft) about(subject string) *draft {
	d.Subject = subject
	return d
}

// since is when it began, as the state or a report has it.
func (d *draft) since(ms int64) *draft {
	d.begun, d.exact = ms, true
	return d
}

// sinceAbout is when it began, reckoned from now: the first such time counts.
func (d *draft) sinceAbout(ms int64) *draft {
	d.begun = ms
	return d
}

func (d *draft) hint(format string, args ...any) *draft {
	d.Hint = fmt.Sprintf(format, args...)
	return d
}

// planned makes it milder where an operator asked for what causes it.
func (d *draft) planned(yes bool) *draft {
	d.asked = yes
	return d
}

// severity replaces that of its kind.
func (d *draft) severity(s string) *draft {
	d.kind.severity, d.kind.patience = s, 0
	return d
}

// Alerts are what is wrong now, the worst first. It waits for nothing, and any goroutine may call it.
func (s *Server) Alerts() []Alert { return s.look().alerts() }

// alerts lists what is wrong, the worst first: by severity, then what breaks the promise, what stops production, what would at
// the next failure, and what else an operator should know.
func (v sight) alerts() []Alert {
	var drafts []*draft
	say := func(c code, format string, args ...any) *draft {
		k, ok := kinds[c]
		if !ok {
			k = unknownAlarm
		}
		d := &draft{kind: k, Alert: Alert{Code: string(c), Text: fmt.Sprintf(format, args...), Hint: k.hint, Link: k.link}}
		drafts = append(drafts, d)
		return d
	}
	v.promiseAlarms(say)
	v.productionAlarms(say)
	v.finalityAlarms(say)
	v.signingAlarms(say)
	v.memberAlarms(say)
	v.watchdogAlarms(say)
	v.keptAlarms(say)
	v.roundAlarms(say)
	v.backupAlarms(say)
	list := []Alert{}
	v.began.look(drafts, v.now)
	for _, d := range drafts {
		d.Since, d.Severity = stamp(d.begun), d.kind.severity
		if d.asked || v.now.UnixMilli()-d.begun < d.kind.patience.Milliseconds() {
			d.Severity = milder[d.Severity]
		}
		list = append(list, d.Alert)
	}
	severities := []string{Critical, Warning, Info}
	slices.SortStableFunc(list, func(a, b Alert) int {
		return cmp.Compare(slices.Index(severities, a.Severity), slices.Index(severities, b.Severity))
	})
	return list
}

// beginnings remembers since when this manager sees each alert, so that a number that changes in its text, or a report that
// comes late, does not make it a new one.
type beginnings struct {
	mu   sync.Mutex
	seen map[identity]span
}

// identity is what makes two alerts the same.
type identity struct {
	code, member, subject string
}

func identityOf(a Alert) identity { return identity{a.Code, a.Member, a.Subject} }

// span is when an alert began and when it was last there, in Unix ms.
type span struct{ first, last int64 }

// lull is how long an alert may be away and still be the same.
const lull = 10 * time.Second

// look fills in when each alert began.
func (b *beginnings) look(drafts []*draft, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	at := now.UnixMilli()
	maps.DeleteFunc(b.seen, func(_ identity, s span) bool { return at-s.last > lull.Milliseconds() })
	if b.seen == nil {
		b.seen = map[identity]span{}
	}
	for _, d := range drafts {
		if d.begun > at { // a range that still runs, of a holder that was restarted
			d.begun = 0
		}
		s, known := b.seen[identityOf(d.Alert)]
		if !known || d.exact && d.begun != 0 {
			s.first = cmp.Or(d.begun, at)
		}
		s.last, d.begun = at, s.first
		b.seen[identityOf(d.Alert)] = s
	}
}

// alertsEvery is how often the alerts are looked at while nobody asks: else one would seem to have begun when somebody did.
const alertsEvery = time.Second

// watchAlerts looks at the alerts until ctx ends.
func (s *Server) watchAlerts(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(clock.NextTick(alertsEvery)):
			s.bulletin.read(s.Alerts)
		}
	}
}

// bulletin has the newest alerts for all event streams: they all look at each change of the state.
type bulletin struct {
	mu   sync.Mutex
	list []Alert
	at   time.Time // by the real clock, which also runs where Config.Now stands still
}

// read returns the alerts as they were at most a moment ago. Callers must not change them.
func (b *bulletin) read(alerts func() []Alert) []Alert {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.at) >= progressBeat {
		b.list, b.at = alerts(), time.Now()
	}
	return b.list
}

// lines are the alerts as text, for programs that do no more than show them.
func lines(alerts []Alert) []string {
	list := []string{}
	for _, a := range alerts {
		list = append(list, a.Text+because("; hint: ", a.Hint))
	}
	return list
}
