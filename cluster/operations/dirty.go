package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"roundtable/chain/nodefiles"
	"roundtable/cluster/control"
	"roundtable/cluster/health"
	"roundtable/cluster/serving"
	"roundtable/fsm"
	"roundtable/internal/backoff"
	"roundtable/internal/logkey"
)

// dirtyController restores this member's node automatically if nodeos reports a dirty database and the configuration
// allows it. The restore is a normal operation, and the state machine allows one per hour.
type dirtyController struct {
	*Coordinator
	next  time.Time // earliest time of the next attempt
	tries int       // attempts since the node was last running
	alarm string    // text of the last alarm raised
}

const (
	dirtyCheckInterval = 2 * time.Second
	dirtyRetryDelay    = 20 * time.Second // initial backoff after a request, accepted or not
	maxDirtyRetryDelay = 5 * time.Minute
)

func (*dirtyController) Name() string { return "dirty" }

// Reconcile starts a restore if planDirty returns a backup.
func (c *dirtyController) Reconcile(ctx context.Context, s *fsm.State) (time.Duration, error) {
	reason, restore := c.backups.Dirty()
	if !restore {
		if c.node.View().State == "running" { // do not reset on every start attempt
			c.alarm = ""
			c.tries = 0
		}
		return dirtyCheckInterval, nil
	}
	if s.Members[c.id].Incarnation != c.incarnation || c.now().Before(c.next) || c.restores.Local().Outcome == fsm.Running {
		return dirtyCheckInterval, nil
	}
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	if err := c.cluster.Barrier(ctx); err != nil { // a recent restore may not be applied here yet
		return dirtyCheckInterval, nil
	}
	s, _ = c.cluster.View()
	if s.Members[c.id].Maintenance && c.node.View().State == "stopped" { // somebody may be working on its data
		return dirtyCheckInterval, nil
	}
	peers := c.cluster.Peers()
	logs := nodeLogs{History: peers[c.id].Report.Watch.History.History, prefers: c.backups.BackupPreference()}
	backup, why := planDirty(s, c.id, c.backups.Repositories(), newestBlock(s, peers), logs)
	switch {
	case why == noBackup:
		return dirtyCheckInterval, c.raiseOnce(ctx, reason, why,
			"start the node from a chain snapshot with roundtable backup restore --snapshot FILE|URL")
	case why != "":
		return dirtyCheckInterval, nil
	}
	c.next = c.now().Add(backoff.Delay(dirtyRetryDelay, maxDirtyRetryDelay, c.tries))
	c.tries++
	t := fsm.Task{Member: c.id, Auto: true, Backup: backup.ID, Repository: backup.Repository,
		Limit: c.taskLimit(fsm.KindRestore, 0).Milliseconds()}
	t.Prompt = s.MayRestorePromptly(c.id, c.now().UnixMilli())
	err := control.Propose(ctx, c.cluster, c.newTask(fsm.KindRestore, t, 0), "")
	switch {
	case errors.Is(err, fsm.ErrBusy):
		c.next = c.now().Add(refusalRetryDelay)
		return dirtyCheckInterval, nil
	case control.OnlyRefusals(err):
		c.log.Warn("the node's database is dirty and cannot be restored now", logkey.Reason, reason, logkey.Err, err)
		return dirtyCheckInterval, c.raiseOnce(ctx, reason, "automatic restore is not possible now: "+err.Error(),
			fmt.Sprintf("roundtable backup restore %s --member %s", backup.ID, c.id))
	case err != nil:
		c.next = time.Time{}
		return dirtyCheckInterval, err
	}
	c.log.Warn("the node's database is dirty, restoring it", logkey.Reason, reason, "backup", backup.ID)
	return dirtyCheckInterval, nil
}

// nodeLogs describes the node's logs, which a restore should preserve.
type nodeLogs struct {
	nodefiles.History
	prefers func(older, newest fsm.Backup) bool // see BackupRunner.BackupPreference; may be nil
}

// noBackup is the only reason returned by planDirty that does not resolve itself with time.
const noBackup = "there is no backup of this chain to restore from"

// raiseOnce raises an alarm that the node cannot be restored now, unless it has already raised the same one.
func (c *dirtyController) raiseOnce(ctx context.Context, reason, why, hint string) error {
	text := fmt.Sprintf("the node's database is dirty (%s), and %s: %s", reason, why, hint)
	if c.alarm == text {
		return nil
	}
	alarm := fsm.RaiseAlarm{Name: "dirty", Subject: c.id, Text: text, Details: fsm.Details{Cause: fsm.CauseNodeNotStarted}}
	if err := control.Propose(ctx, c.cluster, alarm, ""); err != nil && !control.OnlyRefusals(err) {
		return err
	}
	c.alarm = text
	return nil
}

// planDirty returns the backup for an automatic restore of a member's node, or the reason to wait. It considers
// completed backups of the cluster's chain that are in the member's repositories and preserve the node's history. A
// backup ranks last if restoring it has failed on this member, if it is beyond newest (the highest reported block), or
// if the member's nodeos may be unable to read it. Nothing is restored while the member holds the lease or another
// operation is working on its node.
func planDirty(s *fsm.State, member string, repositories []string, newest uint32, history nodeLogs) (fsm.Backup, string) {
	if l := s.Lease; l.Open() && l.Holder == member && l.Incarnation == s.Members[member].Incarnation {
		return fsm.Backup{}, "it holds the lease"
	}
	for _, o := range s.RunningOperations() {
		part, ok := o.Current().AssignmentOf(member)
		restores := o.Task != nil && o.Kind == fsm.KindRestore && o.Task.Member == member
		rolls := o.Rolling() && ok && part.Ended == 0 && o.Current().Name != fsm.StepTrigger // that wait may take weeks
		if restores || rolls {
			return fsm.Backup{}, fmt.Sprintf("%s %d is working on its node", o.Kind, o.ID)
		}
	}
	if s.Cluster.ChainID == "" {
		return fsm.Backup{}, "the cluster's chain is not known"
	}
	failed := map[string]bool{}
	for _, o := range s.KnownOperations() {
		if o.Kind == fsm.KindRestore && o.Task.Member == member && (o.Outcome == fsm.Failed || o.Outcome == fsm.Expired) {
			failed[o.Task.Backup] = true
		}
	}
	wanted := func(b fsm.Backup) bool {
		return b.Of.ChainID == s.Cluster.ChainID && slices.Contains(repositories, b.Repository) &&
			history.AllowsBackup(b.Copies == fsm.CopiesSnapshot, b.Of.Head)
	}
	avoid := func(b fsm.Backup) bool { return failed[b.ID] || (newest != 0 && b.Of.Head > newest) }
	good := func(b fsm.Backup) bool {
		return wanted(b) && !avoid(b) && !b.Suspect && nodefiles.ReadsFormat(s.Members[member].Node, b.Copies, b.Of.Version)
	}
	best, ok := BestBackup(s, good, avoid)
	keepsLog := func(b fsm.Backup) bool { return good(b) && history.prefers != nil && history.prefers(b, best) }
	if older, found := BestBackup(s, keepsLog, avoid); found {
		return older, ""
	}
	if !ok {
		best, ok = BestBackup(s, wanted, avoid)
	}
	switch {
	case !ok && history.Kept(): // the status lists the compatible snapshots
		return best, "no backup fits its history"
	case !ok:
		return best, noBackup
	}
	return best, ""
}

// newestBlock returns the number of the newest block that a member's node has reported, 0 if none has.
func newestBlock(s *fsm.State, peers map[string]health.Peer) (num uint32) {
	for _, p := range peers {
		if serving.OnChain(s.Cluster.ChainID, p.Report.Chain) {
			num = max(num, p.Report.Head.Num)
		}
	}
	return num
}

// BestBackup returns the best completed backup that satisfies wanted. Suspect backups rank lowest, then those matching
// avoid, then those found by a scan. Otherwise the highest head wins.
func BestBackup(s *fsm.State, wanted, avoid func(fsm.Backup) bool) (best fsm.Backup, ok bool) {
	for id, b := range s.Backups {
		if b.State != fsm.BackupDone || !wanted(b) {
			continue
		}
		if !ok || cmp.Or(
			control.CompareBool(best.Suspect, b.Suspect), control.CompareBool(avoid(best), avoid(b)), control.CompareBool(best.Operation == 0, b.Operation == 0),
			cmp.Compare(b.Of.Head, best.Of.Head), cmp.Compare(b.Created, best.Created), cmp.Compare(id, best.ID)) > 0 {
			best = b
			ok = true
		}
	}
	return best, ok
}
