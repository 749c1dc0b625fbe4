package update

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cluster/operations"
	"roundtable/internal/logkey"
	"roundtable/node"
)

// inheritedTag returns the version of the node that an earlier manager left running, if the supervisor is adopting that
// node. Otherwise it returns "", meaning the version that the `current` link points to.
func (u *Updater) inheritedTag() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.hasProcess() {
		return u.configs.Started
	}
	return ""
}

// hasProcess reports whether the node is running, starting or stopping.
func (u *Updater) hasProcess() bool {
	return u.Node.Supervisor != nil && u.Node.Supervisor.Status().PID != 0
}

// Adopt is like Prepare for a node that is already running, and writes none of nodeos' files. Even with the same node
// configuration (u.adopted), a restart may change the node's settings, because config.toml, run.toml or Roundtable
// itself may have changed. The member then reports a pending rollout. untrustedReason is why the node must not sign
// until that rollout, or "".
func (u *Updater) Adopt(ctx context.Context, k node.Kept) (untrustedReason string) {
	defer u.checkDisk()
	settings, unanswered := u.settingsFor(ctx, k.Program)
	u.mu.Lock()
	defer u.mu.Unlock()
	dir := u.Config().Node.ConfigDir
	ini, err1 := os.ReadFile(filepath.Join(dir, "config.ini"))
	logging, err2 := os.ReadFile(filepath.Join(dir, "logging.json"))
	if unanswered != nil {
		u.Log.Warn("nodeos' program did not answer; its settings are taken from the running node", logkey.Err, unanswered)
		settings = u.settingsBehind(ini)
	}
	if leap, err := node.BuildLeapLogging([]byte(u.adopted.Logging)); err == nil && err2 == nil {
		settings.Leap5 = bytes.Equal(logging, leap) // the binary on disk may have been replaced
	}
	b, err := u.permittedConfig().build(settings, u.starting)
	if isRelay(settings) {
		b = withLegacyDefaults(k, b, u.permittedConfig().Logging)
	}
	u.outdated = err != nil || !k.StartedWith(b.Text, b.logging)
	if !u.outdated {
		ini = b.Text
		logging = b.logging
		err1 = nil
		err2 = nil
	}
	b.BLSKeys = providedKeys(ini, func(key, _ string) bool { return strings.HasPrefix(key, "PUB_BLS_") })
	running := b
	running.Text = ini
	u.publishSetup(running, k.Program.Args)
	u.Node.Provide(providedKeys(ini, func(_, provider string) bool { return provider == "KEOSD:unix://"+settings.Socket }))
	u.Node.IgnoreStdout(settings.Leap5)
	u.publishView(func(v *operations.UpdaterView) { v.StartedTag = cmp.Or(u.starting.Tag, u.configs.Started) })
	u.observeStart(program{}) // the program on disk may have been replaced
	switch {
	case k.Moved:
		return "it runs in different folders"
	case errors.Join(err, err1, err2) != nil:
		return "its configuration cannot be checked: " + reason(cmp.Or(err, err1, err2))
	case !sameLoggingForGate(logging, b.logging):
		return "it runs with a different logging.json"
	}
	for _, option := range gateOptions {
		if !slices.Equal(valuesOf(ini, option), valuesOf(b.Text, option)) {
			return "it runs with a different " + option
		}
	}
	return ""
}

// settingsBehind is settingsFor without asking the program: it returns the answer that explains a config.ini, so that
// a slow program does not make a node look outdated. The caller holds u.mu.
func (u *Updater) settingsBehind(ini []byte) node.Settings {
	s := u.Settings
	if s.DeepMind != nil {
		s.DeepMind = new(*s.DeepMind)
		s.DeepMind.TiersUp = true
	} else if len(s.Producers) == 0 {
		s.RelaysVotes = true
	}
	if b, err := u.permittedConfig().build(s, u.starting); err == nil && bytes.Equal(b.Text, ini) {
		return s
	}
	return u.Settings
}

// gateOptions are the options that the gate and production control rely on. Signing keys are omitted: they are checked
// against the producer schedule.
var gateOptions = []string{"producer-name", "keosd-provider-timeout", "http-server-address", "http-category-address"}

// valuesOf returns the values of an option in a config.ini, or nil if the file is invalid.
func valuesOf(ini []byte, option string) (values []string) {
	all, _ := node.ParseINI(string(ini))
	for _, s := range all {
		if s.Key == option {
			values = append(values, s.Value)
		}
	}
	return values
}

// providedKeys returns the public keys of the matching signature providers in a config.ini.
func providedKeys(ini []byte, match func(key, provider string) bool) (keys []string) {
	for _, value := range valuesOf(ini, "signature-provider") {
		if key, provider, _ := strings.Cut(value, "="); match(key, provider) {
			keys = append(keys, key)
		}
	}
	return keys
}

// withLegacyDefaults returns the files that a relay is running with, if they differ from b only in an older
// manager's defaults: a limit on incoming peers, and debug logging. Neither is worth a restart.
func withLegacyDefaults(k node.Kept, b builtFiles, loggers string) builtFiles {
	debug, _ := node.BuildLogging([]byte(loggers)) // already validated when b was built
	for _, text := range [][]byte{b.Text, bytes.Replace(b.Text, []byte(noClientLimit), nil, 1)} {
		if k.StartedWith(text, debug) {
			b.Text = text
			b.logging = debug
		}
	}
	return b
}
