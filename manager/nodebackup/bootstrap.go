package nodebackup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/clock"
	"roundtable/cluster/control/operations"
	"roundtable/config"
	"roundtable/durable"
	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/node"
)

// bootFolder is the folder in sideFolder for bootstrap data from an archive or a script; a backup's folder also has its id as a suffix.
const bootFolder = "bootstrap"

// The first and the longest delay between attempts to bootstrap.
const (
	bootPause = 2 * time.Second
	bootMost  = 5 * time.Minute
)

// booted is HOME/backup/bootstrap.json: the bootstrap sources that were applied and with which the node came up.
type booted struct {
	Applied []string `json:"applied"`
}

func (r *Runner) bootPath() string { return r.dir("bootstrap.json") }

// readJSON reads a file into v, which stays as it is if there is no such file.
func readJSON(path string, v any) error {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = json.Unmarshal(text, v)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

func (r *Runner) readBooted() (b booted, err error) {
	err = readJSON(r.bootPath(), &b)
	return b, err
}

// bootApplied records that the node came up with a source, so that it is not applied again.
func (r *Runner) bootApplied(label string) error {
	b, err := r.readBooted()
	if err != nil || slices.Contains(b.Applied, label) {
		return err
	}
	b.Applied = append(b.Applied, label)
	text, _ := json.MarshalIndent(b, "", "  ") // cannot fail
	if err := durable.Write(r.bootPath(), append(text, '\n')); err != nil {
		return err
	}
	r.step("note the bootstrap")
	return nil
}

// named is the label under which the configured source is recorded; "" if none is configured.
func named(b config.Bootstrap) string {
	switch {
	case b.Backup != "":
		return "backup " + b.Backup
	case b.Snapshot != "":
		return "chain snapshot " + shown(b.Snapshot)
	}
	return ""
}

// WantsBootstrap reports whether the node must wait for its bootstrap data, and blocks its start in that case. It does not need the node's
// supervisor.
func (r *Runner) WantsBootstrap() bool {
	c := r.cfg()
	b := c.Bootstrap
	if b == (config.Bootstrap{}) {
		return false
	}
	s, unsettled := r.unsettled()
	known, err := r.readBooted()
	label := named(b)
	done := slices.Contains(known.Applied, label) || unsettled && s.Operation == 0 && s.Backup == label
	if err != nil || label != "" && !done {
		r.blockStart("its initial data is not ready yet")
		return true
	}
	if holds, err := node.LayoutOf(c.Node.ConfigDir, c.Node.DataDir, c.Node.Args).Holds(); unsettled || err == nil && !holds.Empty() {
		r.log.Info("the node begins with the data that is there")
		return false
	}
	r.blockStart("its initial data is not ready yet")
	return true
}

// serveBootstraps performs the bootstrap that the node waits for, and later ones while the node is held back for lack of a
// chain: [bootstrap] may be written meanwhile, or the repository may get its first chain snapshot.
func (r *Runner) serveBootstraps(ctx context.Context) {
	tick := time.NewTicker(r.pause)
	defer tick.Stop()
	var tried config.Bootstrap
	var triedAt time.Time
	for wanted := r.startBlocked(); ; {
		if wanted {
			tried = r.cfg().Bootstrap
			r.bootstrap(ctx)
			triedAt = r.now()
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		st, b := r.node.Supervisor.Status(), r.cfg().Bootstrap
		held := st.State == node.StateBackoff && st.LastExit != nil && st.LastExit.Cause == node.CauseNoChain
		wanted = held && (b != tried || r.now().Sub(triedAt) > bootMost) && r.WantsBootstrap()
	}
}

// bootstrap puts the first data in place and starts the node. It retries until that works, because the configuration may be corrected or the network
// may recover. The node never starts with other data.
func (r *Runner) bootstrap(ctx context.Context) {
	said, began := "", r.now()
	for pause := r.pause; ; pause = min(2*pause, bootMost) {
		err := r.boot(ctx)
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			r.blockStart("")
			r.node.Changing.Lock()
			r.node.OrderStart()
			r.node.Changing.Unlock()
			return
		}
		text := err.Error()
		r.blockStart("its initial data could not be installed: %s", text)
		r.log.Error("the node is not started: what it is to begin with could not be put in place", logkey.Err, err, "again", pause)
		if text != said && (!errors.Is(err, errNoChain) || r.now().Sub(began) > time.Minute) { // a manager that has just started does not know it yet
			said = text
			r.alarm("bootstrap", fsm.CauseNodeNotStarted, "the node is not started: "+text)
		}
		if clock.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// boot performs the first bootstrap that applies.
func (r *Runner) boot(ctx context.Context) error {
	r.node.Changing.Lock()
	defer r.node.Changing.Unlock()
	b := r.cfg().Bootstrap
	label := named(b)
	known, err := r.readBooted()
	if err != nil {
		return err
	}
	begin := func(why, side, snapshot, genesis string) error {
		r.log.Info("the node begins anew", "from", label, logkey.Reason, why)
		return r.swapData(0, label, side, snapshot, genesis)
	}
	if s, ok := r.unsettled(); ok && s.Operation == 0 && s.Backup != label { // the configuration names another source
		end := r.putBack
		if s.Up {
			end = r.settle
		}
		if err := end(); err != nil {
			return err
		}
	}
	if label != "" && !slices.Contains(known.Applied, label) {
		if err := ctx.Err(); err != nil {
			return err
		}
		if b.Backup == "" && b.SnapshotFile() {
			file, err := r.chainSnapshot(ctx, b)
			if err != nil {
				return err
			}
			return begin("bootstrap.snapshot is set", "", file, "")
		}
		side, snapshot, err := r.bootBackup(ctx, cmp.Or(b.Backup, b.Snapshot), b.Backup == "")
		if err != nil {
			return err
		}
		return begin("[bootstrap] names this backup", side, snapshot, "")
	}
	holds, err := r.node.Supervisor.Layout().Holds()
	if err != nil {
		return err
	}
	if !holds.Empty() {
		r.log.Info("the node begins with the data that is there")
		return nil
	}
	if b.Latest {
		id, err := r.latest(ctx)
		if err != nil {
			return err
		}
		if id != "" {
			side, snapshot, err := r.bootBackup(ctx, id, true)
			if err != nil {
				return err
			}
			label = "chain snapshot " + id
			return begin("bootstrap.latest is set, and the node has no data", side, snapshot, "")
		}
		r.log.Info("there is no chain snapshot in the repository yet", "repository", r.cfg().Backup.Repository)
	}
	side := r.data(sideFolder, bootFolder)
	switch {
	case b.Archive != "":
		label = "archive " + shown(b.Archive)
		if side, err = r.unpack(ctx, b, side); err != nil {
			return err
		}
		return begin("bootstrap.archive is set, and the node has no data", side, "", "")
	case b.Script != "":
		label = "script " + b.Script
		if side, err = r.script(ctx, b.Script, side); err != nil {
			return err
		}
		return begin("bootstrap.script is set, and the node has no data", side, "", "")
	case b.Genesis != "":
		label = "genesis " + b.Genesis
		if _, err := os.Stat(b.Genesis); err != nil {
			return fmt.Errorf("bootstrap.genesis: %w", err)
		}
		return begin("bootstrap.genesis is set, and no other source applies", "", "", b.Genesis)
	}
	r.log.Info("the node begins without data: nothing of what the configuration says applies")
	return nil
}

var errNoChain = errors.New("the cluster's chain is not known yet (hint: a majority of the members must be reachable)")

// chain is the cluster's chain id, "" if it has none yet. It fails if the cluster's state is unknown.
func (r *Runner) chain() (string, error) {
	s, ok := r.updater.State()
	if !ok {
		return "", errNoChain
	}
	return s.Cluster.ChainID, nil
}

// bootBackup fetches a backup from the default repository. It waits for the cluster's state, which has the checksum of its manifest; one that no member has
// recorded is taken on the repository's word.
func (r *Runner) bootBackup(ctx context.Context, id string, snapshot bool) (side, file string, err error) {
	chain, err := r.chain()
	if err != nil {
		return "", "", err
	}
	if s, _ := r.updater.State(); s.Backups[id].Of.Manifest == "" {
		r.log.Warn("this backup is not in the cluster's catalogue: trusting the repository's copy", "backup", id)
	}
	side = r.data(sideFolder, bootFolder+"-"+id) // Forget removes what operations fetched
	info, err := r.fetch(ctx, r.cfg().Backup.Repository, id, chain, side, func(percent int, text string) {
		r.log.Debug("fetching the backup that the node starts from", "percent", percent, "text", text)
	})
	if err != nil {
		return "", "", err
	}
	if snapshot && info.Meta.Kind != fsm.CopiesSnapshot {
		return "", "", fmt.Errorf("backup %s is a data backup, not a chain snapshot "+
			"(hint: use bootstrap.backup instead)", id)
	}
	file, err = fetchedSnapshot(side, info.Meta.Kind)
	return side, file, err
}

// everDone reports whether the catalogue has a finished backup of a repository, or had one until the next sweep: the repository cannot be empty then.
func everDone(s *fsm.State, repository string) bool {
	for _, b := range s.Backups {
		if b.Repository == repository && (b.State == fsm.BackupDone || b.State == fsm.BackupDamaged || b.Of.Manifest != "") {
			return true
		}
	}
	return false
}

// latest finds the newest chain snapshot of the cluster's chain; "" if there is none. The catalogue decides. Only where it never had a backup of the
// repository, as in a cluster that has just begun, the repository is asked.
func (r *Runner) latest(ctx context.Context) (string, error) {
	chain, err := r.chain()
	if err != nil {
		return "", err
	}
	repository := r.cfg().Backup.Repository
	s, _ := r.updater.State()
	if everDone(s, repository) {
		best, _ := operations.BestBackup(s, func(b fsm.Backup) bool {
			return b.Repository == repository && b.Copies == fsm.CopiesSnapshot && (chain == "" || b.Of.ChainID == chain)
		}, func(fsm.Backup) bool { return false })
		return best.ID, nil
	}
	all, _, err := r.list(ctx, repository, false, false, nil)
	if err != nil {
		return "", err
	}
	all = slices.DeleteFunc(all, func(i backup.Info) bool {
		return i.Meta.Kind != fsm.CopiesSnapshot || chain != "" && i.Meta.ChainID != chain
	})
	for _, i := range all {
		if i.Meta.ChainID != all[0].Meta.ChainID {
			return "", fmt.Errorf("repository %q has snapshots of more than one chain, "+
				"and the cluster has no chain id yet (hint: set bootstrap.snapshot to a backup's id)", repository)
		}
	}
	slices.SortFunc(all, func(a, b backup.Info) int {
		return cmp.Or(cmp.Compare(b.Meta.Head, a.Meta.Head), cmp.Compare(b.Meta.Created, a.Meta.Created))
	})
	for _, i := range all {
		refused, err := r.Prove(ctx, []fsm.Backup{foundBackup(i, repository)}, nil)
		if err != nil || refused[0] == nil {
			return i.ID, err
		}
		r.log.Warn("a chain snapshot in the repository is not used", "backup", i.ID, logkey.Err, refused[0])
	}
	return "", nil
}

// script runs an operator's executable to fill a folder.
func (r *Runner) script(ctx context.Context, script, side string) (string, error) {
	if err := r.cfg().CheckProgram(script); err != nil {
		return "", fmt.Errorf("bootstrap.script: %w", err)
	}
	if err := errors.Join(os.RemoveAll(side), os.MkdirAll(side, 0o755)); err != nil { // the mode nodeos gives its own folders
		return "", err
	}
	c := r.cfg()
	chain, _ := r.chain()
	ctx, cancel := context.WithTimeout(ctx, c.Backup.StepLimit.D())
	defer cancel()
	lines, err := node.RunHook(ctx, script, nil, []string{
		"ROUNDTABLE_FOLDER=" + side, "ROUNDTABLE_MEMBER=" + c.Manager.ID, "ROUNDTABLE_HOME=" + c.Manager.Home, "ROUNDTABLE_DATA=" + c.Node.DataDir,
		"ROUNDTABLE_CHAIN_ID=" + chain,
	})
	if err != nil {
		return "", fmt.Errorf("bootstrap.script: %w", err)
	}
	r.log.Info("bootstrap.script has run", "script", script, "said", strings.Join(lines, " | "))
	dir, err := rootOf(side)
	if err == nil {
		err = r.syncAll(dir)
	}
	return dir, err
}

// rootOf finds the folder with a chain in extracted data: the top folder, or the first in a line of only subfolders.
func rootOf(side string) (string, error) {
	for dir := side; ; {
		c, err := node.Holds(dir)
		if err != nil {
			return "", err
		}
		if !c.Empty() {
			return dir, nil
		}
		below := names(dir)
		if len(below) != 1 {
			return "", errors.New("no chain data found (hint: the top level must have a blocks or state folder)")
		}
		dir = filepath.Join(dir, below[0])
	}
}
