// Package alert declares every alert of a manager, in alerts.toml. The status, the page, notifications, Prometheus and
// the reference are all derived from that file. A rule that raises an alert only names its code.
package alert

import (
	"cmp"
	_ "embed"
	"strings"
	"sync"
	"time"

	"github.com/pelletier/go-toml/v2"

	"roundtable/api/wire"
)

// SettingWaits is the alert code for a changed setting that needs a reload. Its subject is the config.toml section.
const SettingWaits = "setting_waits"

// NodeStranded is the alert code for a node whose peers probably no longer have the blocks that it needs.
const NodeStranded = "node_stranded"

// MaintenanceDelay is the time allowed for a reboot, or for the next step of other planned maintenance.
const MaintenanceDelay = 10 * time.Minute

// Type holds the properties shared by all alerts with one code.
type Type struct {
	Code     string // programs depend on it, so it never changes
	Severity string
	Meaning  string
	Grace    Duration // an alert younger than this is one level less severe
	// Follows lists the codes that can cause this alert. If one of them is an outage, that outage's causes also explain
	// this alert.
	Follows []string

	Outage  bool // production has stopped, or is unsafe
	Silence bool // the alert's member has stopped reporting
	Routine bool // at info severity, it is part of normal operation
	Past    bool // it reports an event, and expires instead of being resolved
	// DuringMaintenance is set for a warning that one step of planned maintenance raises and a later step clears. Its
	// notification is delayed by MaintenanceDelay.
	DuringMaintenance bool `toml:"chore"`
	// DelayIfYielded applies the same delay, at any severity, while a node outside the cluster is producing.
	DelayIfYielded bool `toml:"chore_if_yielded"`
	// FromChain is set if any member can detect the problem on the chain, so the alert stays visible while the affected
	// member is silent.
	FromChain bool `toml:"from_chain"`
	// ClearsWhileSilent is set if the alert can clear while its member is silent, because it concerns a role that a
	// silent member loses, or is derived from the raft log. Other alerts stay until the member reports again.
	ClearsWhileSilent bool `toml:"lapses"`
	// MemberVaries is set for a cluster-wide alert that names whichever member currently shows the problem.
	MemberVaries bool `toml:"roams"`

	Hint     string    // a shell command; MEMBER stands for the affected member. A rule may override it
	OnHost   bool      `toml:"on_host"` // Hint must be run on the affected member's host
	Link     string    // to a section of the manual, relative to docs
	Rule     string    // the Prometheus alert that forwards it; defaults to StatusAlert
	Messages []Message `toml:"message"`
	// RuleBySubject overrides Rule for specific subjects.
	RuleBySubject map[string]string `toml:"rule_by_subject"`
}

// RuleFor returns the Prometheus alert that corresponds to this type and subject, if there is one.
func (t Type) RuleFor(subject string) string { return cmp.Or(t.RuleBySubject[subject], t.Rule) }

// KeyMember returns the member to use in an alert's key, which must not change while the cause persists.
func KeyMember(a wire.Alert) string {
	if Of(a.Code).MemberVaries {
		return ""
	}
	return a.Member
}

// Message is a row in the alert reference.
type Message struct {
	Says   []string // excerpts of the alert's text, with "..." for omitted words
	Advice string   // in Markdown
}

// Duration is written like "10m".
type Duration struct{ time.Duration }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) (err error) {
	d.Duration, err = time.ParseDuration(string(text))
	return err
}

//go:embed alerts.toml
var declarations string

// Types returns all declarations. The result must not be modified.
var Types = sync.OnceValue(func() []Type {
	var file struct{ Alert []Type }
	if err := toml.NewDecoder(strings.NewReader(declarations)).DisallowUnknownFields().Decode(&file); err != nil {
		panic("alerts.toml: " + err.Error())
	}
	return file.Alert
})

var byCode = sync.OnceValue(func() map[string]Type {
	types := map[string]Type{}
	for _, t := range Types() {
		types[t.Code] = t
	}
	return types
})

// Of returns a code's declaration, or the zero value for a code from a newer version or another program.
func Of(code string) Type { return byCode()[code] }
