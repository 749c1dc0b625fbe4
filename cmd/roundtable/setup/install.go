package setup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"roundtable/chain/nodeargs"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/internal/textfile"
	"roundtable/internal/textutil"
	"roundtable/node"
	"roundtable/node/finalizer"
	"roundtable/node/gate"
	"roundtable/node/local"
)

// The files that init --start keeps in a home.
const (
	KeysFile     = "keys"
	TemplateFile = "nodeos.ini"
	SnapshotFile = "snapshot.bin"

	optionsFile = "init.sha256" // fingerprint of the options used to generate config.toml
)

// Inputs are the operator's files for a home. A nil input keeps the home's existing file.
type Inputs struct{ Keys, Template, Snapshot Input }

// Install copies the input files into a home and finishes creating it. It runs as the home's owner. A rerun accepts
// corrected files. Until the member first becomes ready, a rerun also accepts corrected options and a different
// snapshot, and calls stop to stop the manager first. Later, lateCorrection handles changed options.
func Install(ctx context.Context, host Host, opts Options, in Inputs, stop func() error) error {
	opts.Guided = true
	opts.KeyFile = ""
	opts.Start.Template = ""
	if in.Snapshot != nil {
		opts.Start.Snapshot = ""
	}
	pending := local.IsFirstStart(opts.Home) || !IsComplete(opts.Home)
	if !IsComplete(opts.Home) {
		if err := CheckUnused(opts.Home); err != nil {
			return err
		}
	}
	if pending {
		if err := protectData(opts, in); err != nil {
			return err
		}
	}
	newFingerprint, err := fingerprint(opts, in)
	if err != nil {
		return err
	}
	if pending {
		if err := installPending(ctx, host, opts, in, newFingerprint, stop); err != nil {
			return err
		}
		printPorts(host, opts, opts.Home)
		return nil
	}
	switch oldFingerprint, err := os.ReadFile(filepath.Join(opts.Home, optionsFile)); {
	case err != nil:
		return CheckUnused(opts.Home)
	case bytes.Equal(oldFingerprint, newFingerprint), !opts.hasOptions():
		return putInputs(ctx, host, opts, in)
	default:
		return lateCorrection{host, opts, in, oldFingerprint, newFingerprint, stop}.apply(ctx)
	}
}

// fingerprint hashes the options used to generate config.toml.
func fingerprint(opts Options, in Inputs) ([]byte, error) {
	if _, err := os.Stat(filepath.Join(opts.Home, SnapshotFile)); err == nil || in.Snapshot != nil {
		opts.Start.Snapshot = cmp.Or(opts.Start.Snapshot, SnapshotFile)
	}
	opts.Join = ""
	opts.Neighbors = nil
	text, err := textutil.StableJSON(opts)
	return fmt.Appendf(nil, "%x\n", sha256.Sum256(text)), err
}

// hasOptions reports whether the options describe a member. If not, the home is used as is.
func (opts Options) hasOptions() bool {
	return opts.Cluster != "" || opts.Join != "" || opts.restores()
}

// putInputs copies the operator's files into the home. It replaces none until it has checked them all.
func putInputs(ctx context.Context, host Host, opts Options, in Inputs) error {
	var files []stagedFile
	if in.Keys != nil {
		keys, err := stageKeys(opts.Home, in.Keys)
		if err != nil {
			return err
		}
		defer keys.discard()
		if err := keys.checkRerun(); err != nil {
			return err
		}
		files = append(files, keys)
	}
	if in.Template != nil && !opts.Witness {
		text, err := readTemplate(opts.Home, in.Template)
		if err != nil {
			return err
		}
		in.Template = Text(text)
	}
	if in.Snapshot != nil {
		host.printf("Copying the snapshot into %s.", opts.Home)
		snapshot, err := stage(opts.Home, SnapshotFile, in.Snapshot)
		if err != nil {
			return err
		}
		defer snapshot.discard()
		files = append(files, snapshot)
	}
	for _, f := range files {
		if err := f.commit(); err != nil {
			return err
		}
	}
	if opts.Witness {
		return nil
	}
	return putTemplate(ctx, opts, in.Template)
}

// stageKeys stages the key file, unless a manager could not use it.
func stageKeys(home string, open Input) (stagedFile, error) {
	const advice = "run this again with --key-file FILE"
	text, err := readText(open, "--key-file")
	if err != nil {
		return stagedFile{}, err
	}
	defer clear(text)
	if _, err := gate.ParseKeys(text); err != nil {
		return stagedFile{}, hint.With(fmt.Errorf("%w: %w; no file was replaced", gate.ErrKeyFile, err), advice)
	}
	return stage(home, KeysFile, Text(string(text)))
}

// readTemplate returns the text of a new nodeos.ini, unless it must not replace the present one.
func readTemplate(home string, open Input) (string, error) {
	text, err := readText(open, "--config-template")
	if err != nil {
		return "", err
	}
	if err := nodeargs.CheckINI(string(text)); err != nil {
		return "", fmt.Errorf("--config-template: %w", err)
	}
	trial, err := stage(home, TemplateFile, Text(string(text)))
	if err != nil {
		return "", err
	}
	defer trial.discard() // putTemplate may add the node's finalizer keys
	return string(text), trial.checkRerun()
}

// checkRerun refuses a file that drops settings from a member that has been ready. The command may be the original one,
// with files from before the operator's later changes.
func (f stagedFile) checkRerun() error {
	if local.IsFirstStart(f.home) || !IsComplete(f.home) {
		return nil
	}
	d := f.difference()
	d.Dropped = slices.DeleteFunc(d.Dropped, func(line string) bool { // putTemplate keeps the finalizer keys
		return line == nodeargs.Setting{Key: "signature-provider", Value: redact.Hidden}.Line()
	})
	if len(d.Dropped) == 0 {
		return nil
	}
	return hint.Withf(fmt.Errorf("no file was replaced, because the new %s would drop settings:\n%s", f.name, d),
		"omit that file, or drop them with: roundtable home put FILE %s", f.name)
}

// putTemplate writes nodeos.ini. If the node has no finalizer key, it generates one in a separate file.
func putTemplate(ctx context.Context, opts Options, open Input) error {
	old, err := textfile.Read(filepath.Join(opts.Home, TemplateFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text := old
	if open != nil {
		if text, err = readText(open, "--config-template"); err != nil {
			return err
		}
	}
	next, err := keepFinalizerKeys(opts.Home, string(old), string(text))
	if err != nil {
		return err
	}
	if len(finalizer.Keys(next)) == 0 {
		if err := generateFinalizerKey(ctx, opts); err != nil {
			return err
		}
	}
	if open == nil && next == string(old) && IsComplete(opts.Home) {
		return nil
	}
	return Put(opts.Home, TemplateFile, Text(next))
}

// keepFinalizerKeys copies the node's finalizer keys from the old nodeos.ini template to a new one that has none. They
// must stay in the template, because earlier releases look for them only there. Put backs up the old template.
func keepFinalizerKeys(home, old, next string) (string, error) {
	if len(finalizer.Keys(next)) > 0 {
		return next, nil
	}
	// If the template was edited in place, the key remains only in the node's config.ini, if any.
	running, err := os.ReadFile(filepath.Join(configDir(home), "config.ini"))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", hint.With(err, "it may have the only copy of a finalizer key: make it readable, or move it away")
	}
	lines := finalizer.Dropped(home, old+"\n"+string(running), next)
	kept, err := finalizer.AddTo(finalizer.Append(next, lines), home)
	if err != nil {
		return "", err
	}
	for _, key := range finalizer.Keys(finalizer.Without(old, finalizer.Keys(kept))) {
		standing := finalizer.StatusOf(home, key)
		own := standing.Usable() || slices.Contains(finalizer.Keys(string(running)), key)
		if own && standing != finalizer.InUse && !finalizer.IsRetired(next, key) {
			lines += finalizer.Line(old, key)
		}
	}
	return finalizer.Append(next, lines), nil
}

// configDir returns the folder of the node's config.ini.
func configDir(home string) string {
	dir := filepath.Join("node", "config")
	if c, err := readConfig(home); err == nil { // a new home has no config.toml
		dir = cmp.Or(c.Node.ConfigDir, dir)
	}
	return fsutil.PathInFile(home, dir).Path
}

// generateFinalizerKey creates a finalizer key if the home's node can use one. On a rerun, opts may be empty.
func generateFinalizerKey(ctx context.Context, opts Options) error {
	signs := opts.Signs()
	nodeos := opts.Nodeos
	if IsComplete(opts.Home) {
		c, err := readConfig(opts.Home)
		if err != nil {
			return nil //nolint:nilerr // doctor reports it
		}
		signs = c.MaySign() && usesOwnTemplate(opts.Home, c)
		nodeos = fsutil.ProgramPath(opts.Home, c.Node.Path).Path
	}
	if !signs {
		return nil
	}
	leap5, err := node.DetectLeap5(ctx, node.Program{Path: nodeos})
	if err != nil {
		return hint.With(err, `run the command again when the host is less busy; a wrapper must pass on "$@"`)
	}
	if leap5 {
		return nil
	}
	return finalizer.Generate(opts.Home)
}

func readText(open Input, flag string) ([]byte, error) {
	file, err := open()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return textfile.ReadAll(file, flag)
}

// FinalizerKeys returns the public finalizer keys in the files that Install keeps in a complete home.
func FinalizerKeys(home string) ([]string, error) {
	c, err := readConfig(home)
	if err != nil || !usesOwnTemplate(home, c) || !c.MaySign() {
		return nil, err
	}
	template, err := textfile.Read(filepath.Join(home, TemplateFile))
	if err != nil {
		return nil, err
	}
	all, err := finalizer.AddTo(string(template), home)
	return finalizer.Keys(all), err
}

// readConfig parses a home's config.toml without validating it.
func readConfig(home string) (*config.Config, error) {
	file := filepath.Join(home, "config.toml")
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	return config.Parse(file, text, nil, nil)
}

func usesOwnTemplate(home string, c *config.Config) bool {
	return fsutil.SamePath(fsutil.PathInFile(home, c.Node.ConfigTemplate).Path, filepath.Join(home, TemplateFile))
}
