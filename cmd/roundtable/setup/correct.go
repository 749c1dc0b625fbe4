package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/cluster"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/internal/durable"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/node/local"
)

// attempt records the last run of init. It is stored in a marker file, which is removed when the member becomes ready
// for the first time.
type attempt struct {
	Options  string `json:"options"`  // fingerprint of the options
	Snapshot string `json:"snapshot"` // the snapshot's checksum or URL
	Files    string `json:"files"`    // a checksum of the keys, nodeos.ini and config.toml

	Founds string      `json:"founds,omitempty"` // see Options.foundingIdentity
	Join   string      `json:"join,omitempty"`   // the join string, for reuse by a rerun
	Tokens []fsm.Token `json:"tokens,omitempty"` // hashes of the tokens that init printed

	Restores bool `json:"restores,omitempty"` // the member founds its cluster from a record
}

func readAttempt(home string) (attempt, error) {
	a, _, err := durable.Load[attempt](filepath.Join(home, local.FirstStartFile))
	return a, err
}

// updateAttempt changes or creates a home's marker file. The manager must be stopped, since it could remove the marker.
func updateAttempt(home string, change func(*attempt)) error {
	a, err := readAttempt(home)
	if err != nil {
		return err
	}
	change(&a)
	return durable.Save(filepath.Join(home, local.FirstStartFile), a)
}

// installPending creates a home, or recreates the parts affected by options or files that have changed since the last
// run of init. It deletes nothing. The marker is updated last, so that a rerun can finish an interrupted run.
func installPending(ctx context.Context, host Host, opts Options, in Inputs, options []byte, stop func() error) error {
	home := opts.Home
	last, err := readAttempt(home)
	if err == nil {
		opts.Join, err = joinString(host, opts.Join, last.Join)
	}
	if err != nil {
		return err
	}
	old, _ := readConfig(home) // nil if there is none
	sameOrigin := opts.Join == last.Join && opts.foundsFromRecord() == last.Restores
	sameCluster := !local.IsFirstStart(home) || !opts.hasOptions() || sameOrigin
	regenerate := !IsComplete(home) || (opts.hasOptions() && (string(options) != last.Options || !sameCluster))
	if err := checkCorrection(opts, last, regenerate); err != nil {
		return err
	}
	if err := putInputs(ctx, host, opts, in); err != nil {
		return err
	}
	// The snapshot may have been deleted to free space.
	snapshot := cmp.Or(snapshotFingerprint(opts, old, regenerate), last.Snapshot)
	newChain := last.Snapshot != "" && snapshot != last.Snapshot
	if !regenerate && !newChain && fileChecksums(home) == last.Files {
		return nil
	}
	if IsComplete(home) {
		if err := stop(); err != nil {
			return err
		}
		if !local.IsFirstStart(home) {
			return exit.New(exit.Failed,
				"the member became ready while init was running, and init has stopped it", "run this command again")
		}
	}
	if newChain {
		err = setDataAside(host, home, old)
	}
	if err == nil && local.IsFirstStart(home) && (regenerate || newChain) {
		err = resetMembership(home, last, sameCluster, regenerate)
	}
	if err == nil && regenerate {
		err = regenerateConfig(ctx, host, opts, options)
	}
	if err != nil {
		return err
	}
	return updateAttempt(home, func(a *attempt) {
		a.Snapshot, a.Files = snapshot, fileChecksums(home)
		if regenerate {
			a.Options = string(options)
		}
	})
}

// joinString returns the given join string, or last if given is "-" and stdin is empty.
func joinString(host Host, given, last string) (string, error) {
	text, err := ReadJoinString(host, given)
	text = strings.TrimSpace(text)
	if given != "" && text == "" && last != "" {
		return last, nil
	}
	return text, err
}

// foundingIdentity returns the settings that become permanent when a founder first starts, or "" for a joining member.
func (opts Options) foundingIdentity() string {
	if opts.Join != "" {
		return ""
	}
	if opts.restores() {
		return fmt.Sprint(opts.Restore.URL, " ", opts.ID, " ", opts.Restore.Record)
	}
	return fmt.Sprint(opts.Cluster, " ", opts.ID, " ", opts.Producers)
}

func (opts Options) foundsFromRecord() bool { return opts.restores() && opts.Join == "" }

func checkCorrection(opts Options, last attempt, regenerate bool) error {
	if !regenerate {
		return nil
	}
	if err := opts.Validate(); err != nil || opts.foundingIdentity() == last.Founds || !hasOtherMembers(opts.Home) {
		return err
	}
	if last.Join != "" {
		return exit.New(exit.Failed, "this host has joined a cluster, and init would create another: nothing was changed",
			"to change the cluster's options, run init on the host that created it; to create a cluster here, "+
				"remove this member there, stop the service, and empty "+hint.Quote(opts.Home))
	}
	fixed := "--cluster, --id and --producers"
	if last.Restores {
		fixed = "--restore, --id and --record"
	}
	return exit.New(exit.Failed,
		"other members have joined this one, so "+fixed+" cannot change: nothing was changed",
		"remove the others with roundtable members remove ID, run this command again, and invite them again")
}

// protectData keeps a snapshot from replacing chain data that the manager did not install itself.
func protectData(opts Options, in Inputs) error {
	old, _ := readConfig(opts.Home) // nil if there is none
	dir := dataDir(opts.Home, old)
	data, err := node.Holds(dir)
	switch {
	case err != nil || data.Empty() || hasBootstrapped(opts.Home):
		return err
	case in.Snapshot != nil, opts.Start.Snapshot != "", !opts.hasOptions() && old != nil && old.Bootstrap.Snapshot != "":
		return exit.New(exit.Failed, dir+" has chain data that init did not put there: nothing was changed",
			"to use that data, repeat the options without --snapshot; otherwise move it aside first")
	}
	return setAside(opts.Home, SnapshotFile) // otherwise the new config.toml would refer to it
}

func hasOtherMembers(home string) bool {
	return len(cluster.SavedAPIs(filepath.Join(home, "raft"))) > 1
}

// bootstrapJournals record which snapshot the manager has applied.
var bootstrapJournals = []string{"backup/bootstrap.json", "backup/swap.json"}

func hasBootstrapped(home string) bool {
	return slices.ContainsFunc(bootstrapJournals, func(name string) bool {
		return fsutil.IsPresent(filepath.Join(home, name))
	})
}

func dataDir(home string, c *config.Config) string {
	dir := filepath.Join("node", "data")
	if c != nil {
		dir = cmp.Or(c.Node.DataDir, dir)
	}
	return fsutil.PathInFile(home, dir).Path
}

// snapshotFingerprint identifies the snapshot that the node will start from; "" if there is none.
func snapshotFingerprint(opts Options, old *config.Config, regenerate bool) string {
	source := opts.Start.Snapshot
	if !regenerate && old != nil {
		source = old.Bootstrap.Snapshot
	}
	if strings.Contains(source, "://") {
		return source
	}
	sum, _ := checksum(cmp.Or(source, filepath.Join(opts.Home, SnapshotFile))) // there may be none
	return fmt.Sprintf("%x", sum)
}

func fileChecksums(home string) (sums string) {
	for _, name := range []string{KeysFile, TemplateFile, "config.toml"} {
		sum, _ := checksum(filepath.Join(home, name)) // the file may be missing
		sums += fmt.Sprintf("%x ", sum)
	}
	return sums
}

// setDataAside moves away the data built from a previous snapshot, but keeps the finalizer's voting record.
func setDataAside(host Host, home string, c *config.Config) error {
	if !hasBootstrapped(home) {
		return nil
	}
	dir := dataDir(home, c)
	aside := filepath.Join(dir, "before-init-"+host.Now().UTC().Format("20060102-150405"))
	if err := durable.MkdirAll(aside); err != nil {
		return err
	}
	for _, name := range []string{"blocks", "state", "snapshots", "state-history", "traces", "restore", "aside"} {
		err := os.Rename(filepath.Join(dir, name), filepath.Join(aside, name))
		if err != nil && !fsutil.IsMissing(filepath.Join(dir, name)) {
			return hint.With(err, "move that folder's contents aside, and run this command again")
		}
	}
	host.printf("The data from the earlier snapshot is now in %s. Delete it once the member is ready.", aside)
	if err := errors.Join(durable.Sync(aside), durable.Sync(dir)); err != nil {
		return err
	}
	return setAside(home, slices.Concat([]string{"reader", "synced.json"}, bootstrapJournals)...)
}

// resetMembership resets a home so that it can join or found a cluster again. A founder that is still the only member
// recreates its cluster, because the producer accounts and chain cannot change after its first start. It keeps the CA
// and the tokens.
func resetMembership(home string, last attempt, sameCluster, regenerate bool) error {
	clusterFiles := []string{"raft", "configured.json", "timeline.json", "notified.json"}
	switch {
	case !sameCluster:
		if err := setAside(home, append(clusterFiles, "tls", "found", "tokens.json", local.JoinedFile)...); err != nil {
			return err
		}
		return updateAttempt(home, func(a *attempt) { a.Tokens = nil })
	case last.Join != "" || hasOtherMembers(home):
		return nil
	case last.Restores && !regenerate: // the record has settled the chain
		return nil
	case last.Restores: // the record is read again
		return setAside(home, clusterFiles...)
	case regenerate: // the certificate contains the ID and the address
		clusterFiles = append(clusterFiles, "tls/cert.pem")
	}
	if err := setAside(home, clusterFiles...); err != nil {
		return err
	}
	return permitFounding(home, last.Tokens)
}

// regenerateConfig sets an earlier config.toml aside, and runs setup again to write a new one and any other missing
// files.
func regenerateConfig(ctx context.Context, host Host, opts Options, options []byte) error {
	if err := updateAttempt(opts.Home, func(a *attempt) {
		a.Options = ""
		a.Join = opts.Join
		a.Restores = opts.foundsFromRecord()
		a.Founds = opts.foundingIdentity()
	}); err != nil {
		return err
	}
	if err := setAside(opts.Home, "config.toml"); err != nil {
		return err
	}
	if err := durable.Write(filepath.Join(opts.Home, optionsFile), options); err != nil {
		return err
	}
	return Run(ctx, host, opts)
}

// setAside moves the named files and folders, if they exist, to the home's "replaced" folder.
func setAside(home string, names ...string) error {
	for _, name := range names {
		if fsutil.IsMissing(filepath.Join(home, name)) {
			continue
		}
		if err := keepCopy(home, name); err != nil {
			return err
		}
		if err := os.RemoveAll(filepath.Join(home, name)); err != nil { // keepCopy may have only hard-linked it
			return err
		}
	}
	return durable.Sync(home)
}
