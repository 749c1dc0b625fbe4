package setup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/cmd/roundtable/internal/exit"
	"roundtable/config"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/internal/firststart"
	"roundtable/internal/hint"
	"roundtable/node"
	"roundtable/security"
)

// attempt is the content of a home's mark: what a member that has never been ready was last set up with.
type attempt struct {
	Options  string `json:"options"`  // their fingerprint
	Snapshot string `json:"snapshot"` // a checksum, or a URL
	Files    string `json:"files"`    // a checksum of the keys, nodeos.ini and config.toml

	Join   string      `json:"join,omitempty"`   // so that it need not be pasted again
	Tokens []fsm.Token `json:"tokens,omitempty"` // the hashes of those that were printed
}

func readAttempt(home string) (a attempt, err error) {
	text, err := os.ReadFile(filepath.Join(home, firststart.MarkFile))
	if errors.Is(err, fs.ErrNotExist) {
		return a, nil
	}
	return a, cmp.Or(err, json.Unmarshal(text, &a))
}

// updateAttempt changes or creates a home's mark. No manager may run there, since it could have removed the mark.
func updateAttempt(home string, change func(*attempt)) error {
	a, err := readAttempt(home)
	if err != nil {
		return err
	}
	change(&a)
	text, _ := json.Marshal(a) // cannot fail
	return durable.Write(filepath.Join(home, firststart.MarkFile), text)
}

// installPending makes a home, or makes again the parts of it that a corrected run changes. It deletes nothing. The mark
// is brought up to date last, so that an interrupted run is finished by the next one.
func installPending(ctx context.Context, host Host, opts Options, in Inputs, options []byte, stop func() error) error {
	home := opts.Home
	last, err := readAttempt(home)
	if err == nil && !firststart.Pending(home) {
		err = CheckUnused(home)
	}
	if err == nil {
		opts.Join, err = joinString(host, opts.Join, last.Join)
	}
	if err != nil {
		return err
	}
	old, _ := readConfig(home) // nil if there is none
	sameGroup := !firststart.Pending(home) || !opts.hasOptions() || isSameGroup(host, opts, last)
	remake := !IsComplete(home) || opts.hasOptions() && (string(options) != last.Options || !sameGroup)
	if err := checkCorrection(opts, in, old, remake); err != nil {
		return err
	}
	if err := putInputs(ctx, host, opts, in); err != nil {
		return err
	}
	snapshot := snapshotOf(opts, old, remake)
	newChain := last.Snapshot != "" && snapshot != last.Snapshot
	if !remake && !newChain && filesOf(home) == last.Files {
		return nil
	}
	if IsComplete(home) {
		if err := stop(); err != nil {
			return err
		}
		if !firststart.Pending(home) {
			return exit.New(exit.Failed, "the member became ready just now, and was stopped", "run this command again")
		}
	}
	if newChain {
		err = setDataAside(host, home, old)
	}
	if err == nil && firststart.Pending(home) && (remake || newChain) {
		err = reopenGroup(home, last, sameGroup, remake)
	}
	if err == nil && remake {
		err = remakeConfig(ctx, host, opts, options)
	}
	if err != nil {
		return err
	}
	return updateAttempt(home, func(a *attempt) {
		if a.Snapshot, a.Files = snapshot, filesOf(home); remake {
			a.Options = string(options)
		}
	})
}

// joinString returns the join string that was given, or else the last one if "-" finds none on stdin.
func joinString(host Host, given, last string) (string, error) {
	text, err := ReadJoinString(host, given)
	if given != "" && last != "" && len(bytes.TrimSpace([]byte(text))) == 0 {
		return last, nil
	}
	return text, err
}

// isSameGroup reports whether options ask for the place in a cluster that a home already has.
func isSameGroup(host Host, opts Options, last attempt) bool {
	if opts.Join == "" || last.Join == "" {
		return opts.Join == last.Join
	}
	join, err := security.ParseJoin(opts.Join)
	if err != nil {
		return true // checkCorrection refuses it
	}
	var joined wire.Joined
	text, _ := os.ReadFile(filepath.Join(opts.Home, firststart.JoinedFile))
	key, _ := os.ReadFile(security.InHome(opts.Home).Key)
	if json.Unmarshal(text, &joined) != nil {
		return false
	}
	issued := security.Issued{Cert: []byte(joined.Certificate), CA: []byte(joined.CA)}
	return issued.Check(key, join.Member, join.CAs, host.Now()) == nil
}

// checkCorrection refuses a run before it has changed anything.
func checkCorrection(opts Options, in Inputs, old *config.Config, remake bool) error {
	home := opts.Home
	if remake {
		if err := opts.Validate(); err != nil {
			return err
		}
	}
	if old != nil && remake && len(old.Manager.Join) == 0 && hasOtherMembers(home) && (opts.Join != "" ||
		opts.ID != old.Manager.ID || opts.Cluster != old.Cluster.Name || !slices.Equal(opts.Producers, old.Cluster.Producers)) {
		return exit.New(exit.Failed,
			"other members have joined this one, so --cluster, --id and --producers cannot change: nothing was changed",
			"remove the others with roundtable members remove ID, and run this command again")
	}
	dir := dataDir(home, old)
	data, err := node.Holds(dir)
	if err == nil && (in.Snapshot != nil || opts.Start.Snapshot != "") && !data.Empty() && !hasBootstrapped(home) {
		return exit.New(exit.Failed, dir+" has chain data that init did not put there: nothing was changed",
			"leave out --snapshot to use that data, or move it away first")
	}
	return err
}

func hasOtherMembers(home string) bool {
	return len(cluster.SavedAPIs(filepath.Join(home, "raft"))) > 1
}

// bootstrapJournals are the manager's records of the snapshot that it has applied.
var bootstrapJournals = []string{"backup/bootstrap.json", "backup/swap.json"}

func hasBootstrapped(home string) bool {
	return slices.ContainsFunc(bootstrapJournals, func(name string) bool { return exists(home, name) })
}

func exists(home, name string) bool {
	_, err := os.Lstat(filepath.Join(home, name))
	return err == nil
}

func dataDir(home string, c *config.Config) string {
	dir := filepath.Join("node", "data")
	if c != nil {
		dir = cmp.Or(c.Node.DataDir, dir)
	}
	if filepath.IsAbs(dir) {
		return dir
	}
	return filepath.Join(home, dir)
}

// snapshotOf identifies the snapshot that the node is to start from; "" if there is none.
func snapshotOf(opts Options, old *config.Config, remake bool) string {
	source := opts.Start.Snapshot
	if !remake && old != nil {
		source = old.Bootstrap.Snapshot
	}
	if sum, err := checksum(cmp.Or(source, filepath.Join(opts.Home, SnapshotFile))); err == nil {
		return fmt.Sprintf("%x", sum)
	}
	return source
}

func filesOf(home string) (sums string) {
	for _, name := range []string{KeysFile, TemplateFile, "config.toml"} {
		sum, _ := checksum(filepath.Join(home, name)) // it may be missing
		sums += fmt.Sprintf("%x ", sum)
	}
	return sums
}

// setDataAside moves away what the node has built from another snapshot. Its record of votes stays.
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
		if err := os.Rename(filepath.Join(dir, name), filepath.Join(aside, name)); err != nil && exists(dir, name) {
			return hint.With(err, "move that folder's content away, and run this command again")
		}
	}
	host.printf("The data from the earlier snapshot is now in %s. Delete it once the member is ready.", aside)
	if err := durable.Sync(dir); err != nil {
		return err
	}
	return setAside(home, slices.Concat([]string{"reader", "synced.json"}, bootstrapJournals)...)
}

// reopenGroup lets a home enter a cluster anew. A founder that is still alone creates its cluster again, because the
// first start has fixed its accounts and its chain. The CA and the tokens stay.
func reopenGroup(home string, last attempt, sameGroup, remake bool) error {
	group := []string{"raft", "configured.json", "timeline.json", "notified.json"}
	switch {
	case !sameGroup:
		if err := setAside(home, append(group, "tls", "found", "tokens.json", firststart.JoinedFile)...); err != nil {
			return err
		}
		return updateAttempt(home, func(a *attempt) { a.Tokens = nil })
	case last.Join != "" || hasOtherMembers(home):
		return nil
	case remake: // the certificate has the id and the address
		group = append(group, "tls/cert.pem")
	}
	if err := setAside(home, group...); err != nil {
		return err
	}
	return permitFounding(home, last.Tokens)
}

// remakeConfig sets an earlier config.toml aside, and completes the home.
func remakeConfig(ctx context.Context, host Host, opts Options, options []byte) error {
	if err := updateAttempt(opts.Home, func(a *attempt) { a.Options, a.Join = "", opts.Join }); err != nil {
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

// setAside moves those of a home's files and folders that exist to its folder replaced.
func setAside(home string, names ...string) error {
	for _, name := range names {
		if !exists(home, name) {
			continue
		}
		if err := keepCopy(home, name); err != nil {
			return err
		}
		if err := os.RemoveAll(filepath.Join(home, name)); err != nil { // the first name of a file that has two now
			return err
		}
	}
	return durable.Sync(home)
}
