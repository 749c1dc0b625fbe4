package update

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/cluster/operations"
	"roundtable/internal/durable"
	"roundtable/internal/hint"
	"roundtable/internal/textfile"
	"roundtable/node"
	"roundtable/node/finalizer"
	"roundtable/node/versions"
)

// Program returns what the supervisor starts: the version that `current` points to, with the adopted (currently
// selected) configuration.
func (u *Updater) Program(ctx context.Context) (node.Program, error) {
	u.awaitConfigMap(ctx)
	u.awaitOverlay(ctx)
	v, err := u.version(u.inheritedTag())
	if err != nil {
		u.mu.Lock()
		defer u.mu.Unlock()
		// Clear the previously running version, since a switch to another version can fix this error.
		u.publishView(func(view *operations.UpdaterView) { view.StartedTag = "" })
		return node.Program{}, err
	}
	u.refresh()
	u.mu.Lock()
	defer u.mu.Unlock()
	if err := u.adoptFirstConfig(); err != nil {
		return node.Program{}, err
	}
	u.starting = v
	u.publishNext()
	if u.hasProcess() {
		return u.programFor(v), nil
	}
	if err := u.applyFirstOverlay(); err != nil { // it may name the folders for the node's first data
		return node.Program{}, err
	}
	if err := u.holdForFolders(); err != nil {
		return node.Program{}, err
	}
	return u.programFor(v), nil
}

// programFor returns a version's program with the adopted configuration. The caller holds u.mu.
func (u *Updater) programFor(v version) node.Program {
	return node.Program{
		Tag: v.Tag, Path: cmp.Or(v.Binary, u.adopted.Path), Args: slices.Concat(u.adopted.Args, v.Args),
		Env: nodeEnv(os.Environ(), u.adopted.Env), Sidecars: v.Sidecars, Home: u.Config().Manager.Home,
	}
}

// Chosen returns the program that the node would run if started now.
func (u *Updater) Chosen() (node.Program, error) {
	v, err := u.version("")
	if err != nil {
		return node.Program{}, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.programFor(v), nil
}

// Prepare writes the files nodeos reads at startup. It is called after Program, by the same goroutine.
func (u *Updater) Prepare(ctx context.Context, p node.Program) error {
	settings, err := u.settingsFor(ctx, p)
	if err != nil {
		return err
	}
	started := program{File: u.checksums.Of(p.Path)}
	u.refresh()
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.outdated { // this start brings the node up to date
		u.outdated = false
		u.poke()
	}
	if err := u.applyFirstOverlay(); err != nil {
		return err
	}
	if err := u.holdForFolders(); err != nil { // again, since the configuration may have changed
		return err
	}
	if err := u.publishKeys(); err != nil {
		return err
	}
	b, err := u.permittedConfig().build(settings, u.starting)
	if err != nil {
		return err
	}
	if err := u.configs.checkKeys(slices.Concat(b.BLSKeys, u.withheldKeys())); err != nil {
		u.finalizers.Store(new([]string)) // this node does not vote with these keys
		u.keyTaken = true
		u.reportNotStarted(err)
		return err
	}
	u.publishSetup(b, p.Args)
	if lines := u.Dropped(u.adopted.Overlay); len(lines) > 0 {
		u.Log.Warn("an overlay drops entries of a list", "lines", strings.Join(lines, "; "))
	}
	if len(b.Notes) > 0 {
		u.Log.Info("lines of node.config_template are replaced", "lines", strings.Join(b.Notes, "; "))
	}
	ini := filepath.Join(u.Config().Node.ConfigDir, "config.ini")
	previous, err := os.ReadFile(ini)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // there is none before the first start
		return hint.With(err, "it may have the only copy of a finalizer key: make it readable, or move it away")
	}
	if err := finalizer.KeepRemoved(u.Config().Manager.Home, string(previous), string(b.Text)); err != nil {
		return err
	}
	if err := errors.Join(
		durable.Write(ini, b.Text),
		durable.Write(filepath.Join(u.Config().Node.ConfigDir, "logging.json"), b.logging),
		u.configs.update(func(k *configIndex) {
			k.Started = u.starting.Tag
			stores := u.storesOf(u.adopted, u.starting)
			k.Folders = u.portable(stores)
			k.Filled = stores.WithData()
		}),
	); err != nil {
		return err
	}
	u.recordKeys(b.BLSKeys)
	u.Node.IgnoreStdout(settings.Leap5)
	if err := u.checkVotes(b.BLSKeys); err != nil {
		return err
	}
	u.publishView(func(v *operations.UpdaterView) {
		v.StartedTag = u.starting.Tag
		v.Config = u.configs.Adopted
	})
	u.observeStart(started)
	return nil
}

// publishSetup records what other components need to know about the node's configuration. The caller holds u.mu.
func (u *Updater) publishSetup(b builtFiles, args []string) {
	u.finalizers.Store(&b.BLSKeys)
	u.peers.Store(new(nodeargs.Peers(settingsOf(b.Text, args))))
	u.layers.Store(newOwnLayers(u.adopted.Template, u.starting.Overlay))
}

// settingsFor returns u.Settings plus the settings that depend on how the program was built.
func (u *Updater) settingsFor(ctx context.Context, p node.Program) (s node.Settings, err error) {
	s = u.Settings
	switch {
	case s.DeepMind != nil:
		s.DeepMind = new(*s.DeepMind)
		s.DeepMind.TiersUp, err = node.TiersUp(ctx, p)
	case len(s.Producers) > 0:
		s.Leap5, err = node.DetectLeap5(ctx, p)
	default:
		var leap5 bool
		leap5, err = node.DetectLeap5(ctx, p)
		s.RelaysVotes = !leap5
	}
	return s, err
}

// version reads a nodeos version. An empty tag means the one that `current` points to.
func (u *Updater) version(tag string) (version, error) {
	load := u.versions.Current
	if tag != "" {
		load = func() (versions.Version, error) { return u.versions.Load(tag) }
	}
	v, err := load()
	if err != nil {
		return version{}, withHint(err)
	}
	out := version{Tag: v.Tag, Binary: v.Binary, Args: v.Args}
	if v.Config != "" {
		text, err := textfile.Read(v.Config)
		if err != nil {
			return out, fmt.Errorf("config of run.toml, version %s: %w", v.Tag, err)
		}
		out.Overlay = string(text)
	}
	for _, s := range v.Sidecars {
		one := node.Sidecar{Name: s.Name, Path: s.Binary, Args: s.Args}
		for _, name := range slices.Sorted(maps.Keys(s.Env)) {
			one.Env = append(one.Env, name+"="+s.Env[name])
		}
		out.Sidecars = append(out.Sidecars, one)
	}
	return out, node.CheckArgs(v.Args)
}

// withHint attaches versions.Hint to an error.
func withHint(err error) error {
	if advice := versions.Hint(err); advice != "" {
		return &summarizedError{err, advice}
	}
	return err
}

// summarizedError is an error whose hint is left out of a failed operation's summary.
type summarizedError struct {
	err  error
	Hint string
}

func (e *summarizedError) Error() string   { return hint.Format(e.Summary(), e.Hint) }
func (e *summarizedError) Summary() string { return e.err.Error() }
func (e *summarizedError) Unwrap() error   { return e.err }
