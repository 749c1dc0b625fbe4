package setup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"

	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/durable"
	"roundtable/internal/blskey"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/textfile"
)

// The files that init --start keeps in a home.
const (
	KeysFile     = "keys"
	TemplateFile = "nodeos.ini"
	SnapshotFile = "snapshot.bin"

	optionsFile   = "init.sha256"    // of the options that config.toml was made from
	finalizerFile = "finalizer.json" // a Finalizer
)

// Inputs are the operator's files for a home. With nil, the home's own file stays.
type Inputs struct{ Keys, Template, Snapshot Input }

// Finalizer is the public part of a node's finalizer key, as regfinkey takes it.
type Finalizer struct {
	Key   string `json:"key"`
	Proof string `json:"proof"`
}

// Install fills a home and completes it, as its owner. A repetition takes corrected files, and until the member's first
// start also corrected options.
func Install(ctx context.Context, host Host, opts Options, in Inputs) error {
	opts.Guided, opts.KeyFile, opts.Start.Template = true, "", ""
	if in.Snapshot != nil {
		opts.Start.Snapshot = ""
	}
	record, err := fingerprint(opts, in)
	if err != nil {
		return err
	}
	if err := reopen(opts, record); err != nil {
		return err
	}
	if err := putInputs(ctx, host, opts, in); err != nil || IsComplete(opts.Home) {
		return err
	}
	if err := durable.Write(filepath.Join(opts.Home, optionsFile), record); err != nil {
		return err
	}
	return Run(ctx, host, opts)
}

// fingerprint returns a digest of the options that config.toml is made from.
func fingerprint(opts Options, in Inputs) ([]byte, error) {
	if _, err := os.Stat(filepath.Join(opts.Home, SnapshotFile)); err == nil || in.Snapshot != nil {
		opts.Start.Snapshot = cmp.Or(opts.Start.Snapshot, SnapshotFile)
	}
	opts.Join, opts.Neighbors = "", nil
	text, err := json.Marshal(opts)
	return fmt.Appendf(nil, "%x\n", sha256.Sum256(text)), err
}

// reopen sets the config.toml of an earlier run aside if the options have changed.
// It refuses any other home that is in use.
func reopen(opts Options, record []byte) error {
	earlier, err := os.ReadFile(filepath.Join(opts.Home, optionsFile))
	_, notStarted := os.Stat(filepath.Join(opts.Home, "raft"))
	switch {
	case err != nil || !IsComplete(opts.Home):
		return CheckUnused(opts.Home)
	case bytes.Equal(earlier, record), opts.Cluster == "" && opts.Join == "":
		return nil
	case notStarted == nil:
		return exit.New(exit.Failed,
			opts.Home+" is the home of a member that has started with other options: nothing was changed",
			"edit its config.toml, and go on with: roundtable init --start"+instance.Flag(opts.Home))
	}
	if err := keepCopy(opts.Home, "config.toml"); err != nil {
		return err
	}
	return os.RemoveAll(filepath.Join(opts.Home, "config.toml"))
}

// Started ends an installation: the member runs, so its home is never made again.
func Started(home string) error { return os.RemoveAll(filepath.Join(home, joinedFile)) }

func putInputs(ctx context.Context, host Host, opts Options, in Inputs) error {
	if in.Keys != nil {
		if err := Put(opts.Home, KeysFile, in.Keys); err != nil {
			return err
		}
		if _, err := gate.NewFileSigner(filepath.Join(opts.Home, KeysFile)); err != nil {
			return hint.With(err, "run this again with --key-file FILE")
		}
	}
	if in.Snapshot != nil {
		host.printf("Copying the snapshot into %s.", opts.Home)
		if err := Put(opts.Home, SnapshotFile, in.Snapshot); err != nil {
			return err
		}
	}
	if opts.Witness || in.Template == nil && IsComplete(opts.Home) {
		return nil
	}
	return putTemplate(ctx, opts, in.Template)
}

var finalizerLine = regexp.MustCompile(`(?m)^[ \t]*signature-provider[ \t]*=[ \t]*PUB_BLS_.*$`)

// putTemplate writes nodeos.ini. A node that may sign keeps the finalizer key that it has, or else gets a new one.
func putTemplate(ctx context.Context, opts Options, open Input) error {
	old, err := textfile.Read(filepath.Join(opts.Home, TemplateFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	text := old
	if open != nil {
		if text, err = readText(open); err != nil {
			return err
		}
	}
	own := bytes.Join(finalizerLine.FindAll(old, -1), []byte("\n"))
	switch {
	case finalizerLine.Match(text):
		own = nil
	case len(own) == 0 && opts.Signs() && !IsComplete(opts.Home) && !node.IsLeap5(ctx, node.Program{Path: opts.Nodeos}):
		if own, err = newFinalizer(opts.Home); err != nil {
			return err
		}
	}
	if len(own) > 0 {
		text = fmt.Appendf(text, "\n# This node's own finalizer key. Never copy it to another node.\n%s\n", own)
	}
	return Put(opts.Home, TemplateFile, Text(string(text)))
}

func readText(open Input) ([]byte, error) {
	file, err := open()
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := io.ReadAll(file)
	if err != nil {
		return nil, err
	}
	return textfile.Decode(text)
}

// newFinalizer generates a key, saves its public part, and returns its line for nodeos.ini.
func newFinalizer(home string) ([]byte, error) {
	key, err := blskey.Generate(rand.Reader)
	if err != nil {
		return nil, err
	}
	public, err := json.Marshal(Finalizer{Key: key.Public, Proof: key.Proof})
	if err != nil {
		return nil, err
	}
	return []byte(key.Provider()), durable.Write(filepath.Join(home, finalizerFile), public)
}

// FinalizerOf returns the key that Install has generated for a home, if any.
func FinalizerOf(home string) (f Finalizer, ok bool) {
	text, err := os.ReadFile(filepath.Join(home, finalizerFile))
	ok = err == nil && json.Unmarshal(text, &f) == nil
	return f, ok
}
