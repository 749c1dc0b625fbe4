package setup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/backup"
	"roundtable/backup/record"
	"roundtable/backup/store"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/security"
	"roundtable/internal/textfile"
	"roundtable/manager"
	"roundtable/manager/transfer"
)

// RestoreOptions holds the init flags that take a lost cluster from its record in a repository.
type RestoreOptions struct {
	URL    string
	Record string // its name; "" for the newest
	CAKey  Input  `json:"-"`
	Env    Input  `json:"-"` // the store's credentials; may be nil
}

// The files that a restore adds to a home.
const (
	restoredEnvFile    = "repository.env"
	restoredConfigFile = "replaced/config.toml.lost"
)

// storePatience is how long a restore retries a store that does not answer.
const storePatience = 15 * time.Second

// restores reports whether the options ask for a restore.
func (opts Options) restores() bool { return opts.Restore.URL != "" }

// checkRestore validates the flags of a restore. The record has what the other flags of a founder would say.
func (opts *Options) checkRestore() error {
	r := opts.Restore
	describesCluster := opts.Cluster != "" || len(opts.Producers) > 0 || opts.DemoChain
	switch {
	case opts.FromBackup && (opts.Witness || opts.Start.Snapshot != ""):
		return exit.Usagef("choose one of them", "--from-backup cannot be combined with --snapshot or --witness")
	case !opts.restores() && (r.Record != "" || r.CAKey != nil || r.Env != nil):
		return exit.Usagef("see: roundtable init --help", "--ca-key, --env-file and --record require --restore")
	case !opts.restores():
		return nil
	case r.CAKey == nil:
		return exit.Usagef("give your copy of the lost cluster's tls/ca.key",
			"--ca-key is missing: the record is sealed with it")
	case describesCluster || opts.TokenDir != "" || opts.ScraperDir != "":
		return exit.Usagef("omit them: the record has the cluster's name, accounts and tokens",
			"--restore cannot be combined with --cluster, --producers, --demo-chain, --token-dir or --scraper-dir")
	case opts.Witness && opts.Join == "":
		return exit.Usagef("restore on a host with a node, and invite the witness",
			"a witness has no repository to restore from")
	}
	if opts.Join == "" && opts.Dir == "" {
		opts.ID = cmp.Or(opts.ID, "m1")
	}
	return nil
}

// lostCluster is an opened record.
type lostCluster struct {
	record.Record
	name    record.Name
	isNamed bool
	state   *fsm.State
	stored  []string // the IDs of the repository's backups
	url     string
	caKey   []byte
	env     []byte // nil if no credentials were given
}

// readRecord opens the record that the options name, and fills in what it says about the cluster.
func (opts *Options) readRecord(ctx context.Context, host Host) error {
	lost, err := openRecord(ctx, opts.Restore)
	if err != nil {
		return err
	}
	c := lost.state.Cluster
	switch {
	case opts.NoProducer && !c.NoProducer:
		return exit.Usagef("omit --no-producer", "the cluster %s has a producer", c.Name)
	case c.NoProducer && opts.Signs():
		return exit.Usagef("add --no-producer, and give this host no key", "the cluster %s has no producer", c.Name)
	}
	opts.Cluster = c.Name
	opts.Producers = c.Producers
	opts.lost = lost
	host.printf("Using the record of cluster %s that %s saved at %s.", c.Name, lost.Member,
		time.UnixMilli(lost.Saved).UTC().Format(time.RFC3339))
	return nil
}

// explainStore adds a hint to an error of the store. A restore has no use for the advice to create a missing bucket.
func explainStore(err error) error {
	if store.CodeOf(err) == store.NoBucket {
		message, _ := hint.Split(err)
		return hint.New(message, "check the URL, and that a folder's disk is mounted")
	}
	return hint.With(err, store.Hint(err))
}

func openRecord(ctx context.Context, r RestoreOptions) (lost *lostCluster, err error) {
	lost = &lostCluster{url: r.URL, isNamed: r.Record != ""}
	if lost.caKey, err = readText(r.CAKey, "--ca-key"); err != nil {
		return nil, err
	}
	key, err := security.ParseCAKey(lost.caKey)
	if err != nil {
		return nil, exit.Usagef("give your copy of the lost cluster's tls/ca.key", "--ca-key: %v", err)
	}
	bucket, err := lost.openStore(ctx, r.Env)
	if err != nil {
		return nil, explainStore(err)
	}
	defer func() { _ = bucket.Close() }()
	all, err := record.List(ctx, bucket, "")
	if err != nil {
		return nil, explainStore(err)
	}
	keyID := record.KeyID(&key.PublicKey)
	lost.name, err = record.Choose(all, keyID, r.Record)
	if errors.Is(err, record.ErrNone) {
		return nil, hint.With(err, "check the URL; without a record, install a new cluster with --from-backup")
	}
	if err != nil {
		return nil, err
	}
	lost.Record, err = record.Read(ctx, bucket, lost.name, key)
	if errors.Is(err, record.ErrForged) {
		others := slices.DeleteFunc(all, func(l record.Listed) bool { return l.Name == lost.name })
		return nil, record.WithChoices(fmt.Errorf("%s: %w", lost.name, err), others, keyID)
	}
	if err != nil {
		return nil, err
	}
	if lost.state, err = fsm.Unmarshal(lost.State); err != nil {
		return nil, hint.With(err, "use the version of Roundtable that wrote the record, or a later one")
	}
	lost.stored, err = backup.StoredIDs(ctx, bucket)
	return lost, err
}

func (lost *lostCluster) openStore(ctx context.Context, env Input) (bucket *store.Bucket, err error) {
	options := store.Options{Patience: storePatience, MaxObject: record.MaxSize}
	if env != nil {
		if lost.env, err = readText(env, "--env-file"); err != nil {
			return nil, err
		}
		if options.Env, err = store.ParseEnv("--env-file", lost.env); err != nil {
			return nil, err
		}
	}
	return store.Open(ctx, lost.url, options)
}

// prepareFounder gives a home the lost cluster's CA, and the permission to found it again with these members. The
// gossip key is not part of the record, so the cluster gets a new one.
func (lost *lostCluster) prepareFounder(home string, members []string, now time.Time) error {
	if !fsutil.IsMissing(filepath.Join(home, "raft")) { // other members have joined since an earlier run
		return nil
	}
	state, err := lost.state.Restored(fsm.Restoration{
		Members: members, At: now.UnixMilli(), Record: lost.name.String(), Saved: lost.Saved, Origin: lost.name.Origin,
		Repository: lost.Repository, Stored: lost.stored, Named: lost.isNamed,
	})
	if err != nil {
		return err
	}
	if err := durable.MkdirAll(home); err != nil {
		return err
	}
	if err := setAside(home, "tls", "tokens.json"); err != nil { // of an earlier run
		return err
	}
	files := security.InHome(home)
	if err := durable.Create(files.CAKey, lost.caKey); err != nil {
		return err
	}
	if err := durable.Create(files.CA, []byte(lost.CAs)); err != nil {
		return err
	}
	return manager.PermitRestoring(home, state)
}

// checkInvitation refuses to give the record's settings to a member of another cluster.
func (lost *lostCluster) checkInvitation(join security.Join) error {
	certificates, err := security.ParseCertificates([]byte(lost.CAs))
	if err != nil {
		return err
	}
	for _, c := range certificates {
		if slices.Contains(join.CAs, security.Fingerprint(c)) {
			return nil
		}
	}
	return exit.New(exit.Failed, "the invitation is not from the cluster in the record: nothing was changed",
		"check the URL and the CA key, or join without --restore")
}

// restoreSettings writes the record's files into the home, and returns its config.toml.
func (m homeSpec) restoreSettings(host Host) ([]byte, error) {
	lost := m.lost
	repository := transfer.Repository{Name: lost.Repository, URL: lost.url}
	if !m.witness {
		if err := m.restoreNodeSettings(host); err != nil {
			return nil, err
		}
	}
	if lost.env != nil && !m.witness {
		repository.EnvFile = restoredEnvFile
		if err := Put(m.home, restoredEnvFile, Text(string(lost.env))); err != nil {
			return nil, err
		}
	}
	plan, text, err := transfer.Unpack(m.home, m.render(), lost.Settings, repository, host.Now())
	if err != nil {
		return nil, err
	}
	for _, line := range slices.Concat(plan.Warnings, plan.Notes) {
		host.printf("Note: %s", line)
	}
	for _, line := range lost.Omitted {
		host.printf("Warning: the record lacks a file: %s", line)
	}
	reference := filepath.Join(m.home, restoredConfigFile)
	host.printf("The shared settings and jobs are restored. For the other settings of %s, see %s.", lost.Member, reference)
	return text, durable.Write(reference, []byte(lost.Config))
}

// restoreNodeSettings takes from the record what the operator has not given.
func (m *homeSpec) restoreNodeSettings(host Host) error {
	lost := m.lost
	if len(m.Start.Peers) == 0 {
		m.peers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.peers, lost.Peers))))
	}
	if m.Start.Snapshot == "" {
		m.FromBackup = true
		m.dataBackup = lost.onlyDataBackup()
		if len(lost.stored) == 0 {
			host.printf("Warning: the repository has no backup, so the node needs a chain snapshot.")
		}
	}
	path := cmp.Or(m.Start.Template, filepath.Join(m.home, TemplateFile))
	own, err := textfile.Read(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if len(bytes.TrimSpace(own)) > 0 || lost.NodeINI == "" || !fsutil.SamePath(filepath.Dir(path), m.home) {
		return nil
	}
	m.Start.Template = cmp.Or(m.Start.Template, TemplateFile)
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) { // it is blank, so no copy is needed
		return err
	}
	return Put(m.home, filepath.Base(path), Text(lost.NodeINI))
}

// onlyDataBackup returns the newest data backup, if the repository has no snapshot for bootstrap.latest.
func (lost *lostCluster) onlyDataBackup() string {
	var newest fsm.Backup
	for _, id := range lost.stored {
		switch b := lost.state.Backups[id]; {
		case b.State != fsm.BackupDone:
		case b.Copies == fsm.CopiesSnapshot:
			return ""
		case b.Created > newest.Created:
			newest = b
		}
	}
	return newest.ID
}
