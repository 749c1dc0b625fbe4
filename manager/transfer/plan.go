package transfer

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/cluster/sharedconf"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/internal/textutil"
)

// Plan is a validated import that is ready to apply. Its exported fields contain no secrets.
type Plan struct {
	From     string   `json:"from"`
	Changes  []Change `json:"changes"`
	Drops    []string `json:"drops,omitempty"` // settings and keys that the changes remove, which needs consent
	Notes    []string `json:"notes,omitempty"`
	Warnings []string `json:"warnings,omitempty"` // to be shown before Apply
	Kept     string   `json:"kept,omitempty"`     // backup folder for the files Apply replaced

	config        *config.Config
	original      []byte            // config.toml
	text          []byte            // config.toml after the import
	values        map[string][]byte // the expected value of each imported key
	fileOf        map[string]string // the file to write for each config key
	importedFiles map[string][]byte // the content of each imported file, changed or not
	files         []file            // the files to write, relative to the home
	newer         []file            // job files skipped because this host's are newer

	hasBackups func(repository string) bool
	isNewHome  bool // see Unpack
}

// Change is one line of a plan.
type Change struct {
	Action  string `json:"action"`  // set or unset for a key; add or replace for a file
	Subject string `json:"subject"` // the key, or the path in the home
	Detail  string `json:"detail,omitempty"`
}

// Prepare reads an export, then computes and checks its changes. c may have problems that the import fixes. hasBackups
// reports whether a repository may have backups that this host's current key can decrypt.
func Prepare(c *config.Config, export io.Reader, hasBackups func(repository string) bool) (*Plan, error) {
	b, err := readBundle(c, export)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Read(c.File())
	if err != nil {
		return nil, err
	}
	p := newPlan(c, text, b, hasBackups)
	if err := p.addSettings(b); err != nil {
		return nil, err
	}
	if err := p.addJobs(b); err != nil {
		return nil, err
	}
	if !b.Partial {
		p.noteUnmatched()
	}
	if !b.Partial || len(b.Jobs) > 0 {
		p.warnAboutExtraJobs()
	}
	p.warnAboutMissingCredentials(b)
	if err := p.checkJobsComplete(); err != nil {
		return nil, err
	}
	if err := p.findDrops(); err != nil {
		return nil, err
	}
	return p, p.check()
}

func newPlan(c *config.Config, text []byte, b *bundle, hasBackups func(repository string) bool) *Plan {
	return &Plan{
		From: b.Member, Changes: []Change{}, config: c, original: text, text: text, hasBackups: hasBackups,
		values: map[string][]byte{}, fileOf: map[string]string{}, importedFiles: map[string][]byte{},
	}
}

// Covers reports whether the import includes a config key, changed or not.
func (p *Plan) Covers(key string) bool { return p.values[key] != nil }

func (p *Plan) note(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(p.Notes, text) {
		p.Notes = append(p.Notes, text)
	}
}

// addJobs adds the export's job files, if this host imports them.
func (p *Plan) addJobs(b *bundle) error {
	if len(b.Jobs) == 0 {
		return nil
	}
	if !config.SharesTopic(p.config, sharedconf.JobFiles) {
		p.noteSkipped(sharedconf.JobFiles)
		return nil
	}
	for _, f := range b.Jobs {
		if err := p.addFixedFile(f); err != nil {
			return err
		}
	}
	return nil
}

// noteSkipped adds a note that says why this host does not import a set of settings.
func (p *Plan) noteSkipped(topic sharedconf.Topic) {
	switch {
	case slices.Contains(p.config.Manager.OwnSettings, topic.Group()):
		p.note("skipped %s: it is in manager.own_settings", topic.Group())
	case topic != sharedconf.Credentials: // the repositories' note covers credentials
		p.note("skipped %s: a member with this role does not need it", topic.Group())
	}
}

const keptNote = "kept %s, which is not in the export; if unintended, copy it to the other host or remove it here"

// noteUnmatched adds a note for each feature or repository that only this host has.
func (p *Plan) noteUnmatched() {
	sectionOf := func(key string) string { return "[" + key[:strings.LastIndexByte(key, '.')] + "]" }
	matched := map[string]bool{"[backup]": true} // its repositories are listed individually
	for key := range p.values {
		matched[sectionOf(key)] = true
	}
	for _, f := range config.SharedFields(p.config) {
		if f.Shared && !matched[sectionOf(f.Key)] &&
			config.SharesTopic(p.config, f.Topic) && config.TopicEnabled(p.config, f.Topic) {
			p.note(keptNote, sectionOf(f.Key))
		}
	}
}

// warnAboutExtraJobs warns about job files that are missing from the export. After a rename, both jobs would run.
func (p *Plan) warnAboutExtraJobs() {
	if !config.SharesTopic(p.config, sharedconf.JobFiles) {
		return
	}
	paths, err := sharedJobFiles(p.config)
	if err != nil { // one broken file must not hide the others
		paths = fsutil.Glob(p.config.Jobs.Dir, "*.toml")
	}
	for _, path := range paths {
		name, inHome := fsutil.Inside(p.config.Manager.Home, path)
		if _, imported := p.importedFiles[name]; inHome && !imported && filepath.Ext(name) == ".toml" {
			p.Warnings = append(p.Warnings, fmt.Sprintf("%s is not on %s, and its job keeps running; "+
				"if it was renamed or removed there, delete it here", name, p.From))
		}
	}
}

// warnAboutMissingCredentials warns of newly added remote repositories that come without credentials.
func (p *Plan) warnAboutMissingCredentials(b *bundle) {
	for _, name := range b.Repositories {
		section := "backup.repositories." + name
		urlChanged := slices.ContainsFunc(p.Changes, func(c Change) bool { return c.Subject == section+".url" })
		if urlChanged && !p.Covers(section+".env_file") && !bytes.Contains(p.values[section+".url"], []byte("file://")) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("the repository %s comes without credentials; if it needs any, "+
				"set its env_file here, or copy the group %s too", name, sharedconf.Credentials.Group()))
		}
	}
}

func (p *Plan) addSettings(b *bundle) error {
	blank := config.Default()
	blank.Backup.Repositories = map[string]config.Repository{}
	for _, name := range b.Repositories {
		blank.Backup.Repositories[name] = (config.Repository{})
		if p.config.Backup.Repositories[name].ReadOnly {
			return hint.With(fmt.Errorf("the repository %s is read-only on this host", name), "rename it in config.toml")
		}
	}
	defaults := config.SharedFieldsByKey(blank)
	written, err := parseAsWritten(p.config.File(), p.text)
	if err != nil {
		return err
	}
	var accepted []setting
	for _, s := range b.Settings {
		if !defaults[s.Key].Shared {
			return hint.With(fmt.Errorf("the export has %.80q, which is not a shared setting", s.Key), upgradeHint)
		}
		topic := defaults[s.Key].Topic
		switch {
		case !config.SharesTopic(p.config, topic):
			p.noteSkipped(topic)
		case s.Key == "notify.format" && p.keepsWebhook(b): // the format belongs to the webhook
			p.note(keptNote, webhookKey)
		case p.keepsLocalValue(s):
			p.note(keptNote, s.Key)
		default:
			accepted = append(accepted, s)
			p.values[s.Key] = s.Value
		}
	}
	for _, s := range accepted {
		current, exists := written[s.Key]
		if !exists {
			current = defaults[s.Key]
		}
		if s.File == nil && current.IsProgram() && string(s.Value) != `""` {
			p.note("the program for %s is outside the home, and is not copied; keep it the same on all hosts", s.Key)
		}
		if s.File != nil {
			if err := p.addFilesOf(s, current); err != nil {
				return err
			}
		}
		p.edit(current, literal(defaults[s.Key]))
	}
	return nil
}

// keepsLocalValue reports whether a setting is left unchanged, because the export would disable this host's
// notification receiver, credentials or encryption.
func (p *Plan) keepsLocalValue(s setting) bool {
	own, exists := config.SharedFieldsByKey(p.config)[s.Key]
	isEmpty := func(value []byte) bool { return string(value) == `""` || string(value) == "[]" }
	wouldBeCleared := exists && isEmpty(s.Value) && !isEmpty(literal(own))
	return wouldBeCleared && (own.File() != "" || own.Topic == sharedconf.Encryption)
}

const webhookKey = "notify.webhook_file"

// keepsWebhook reports whether this host's webhook is left unchanged.
func (p *Plan) keepsWebhook(b *bundle) bool {
	webhook := slices.IndexFunc(b.Settings, func(s setting) bool { return s.Key == webhookKey })
	return webhook >= 0 && p.keepsLocalValue(b.Settings[webhook])
}

func (p *Plan) edit(current config.SharedField, defaultValue []byte) {
	old := shortenDuration(current, literal(current))
	value := shortenDuration(current, p.values[current.Key])
	if bytes.Equal(old, value) {
		return
	}
	change := Change{Action: "set", Subject: current.Key}
	if !current.IsSecret() {
		change.Detail = fmt.Sprintf("%s -> %s", old, value)
	}
	if _, had := p.config.Backup.Repositories[current.Repository]; had && current.Topic == sharedconf.Retention {
		p.note("once all members have these retention rules, backups that the rules do not cover will expire")
	}
	if bytes.Equal(value, shortenDuration(current, defaultValue)) {
		change.Action = "unset"
		value = nil
	}
	p.text = setKey(p.text, current.Key, value)
	p.Changes = append(p.Changes, change)
}

// shortenDuration reformats a duration such as "720h0m0s" in its short form.
func shortenDuration(f config.SharedField, value json.RawMessage) json.RawMessage {
	d, err := time.ParseDuration(strings.Trim(string(value), `"`))
	if _, isDuration := f.Value.Interface().(config.Duration); !isDuration || err != nil {
		return value
	}
	return strconv.AppendQuote(nil, textutil.FormatExactDuration(d))
}
