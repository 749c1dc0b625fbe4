package operations

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/cluster/control"
	"roundtable/fsm"
)

// ErrBackupRefused is returned, before anything changes, for a backup operation that this member knows to be
// impossible.
var ErrBackupRefused = &fsm.Refusal{Rule: "backup.refused", Message: "the request was refused"}

// StartTask starts a backup operation of the given kind, and returns its id. It sets the task's limit and, for a
// backup, the new backup's id. The repository defaults to that of the task's backup, then to the first of
// BackupRunner.Repositories, then to the cluster's only one.
func (m *Coordinator) StartTask(ctx context.Context, kind string, t fsm.Task, terms RequestOptions) (uint64, error) {
	s, _ := m.cluster.View()
	if kind == fsm.KindBackup {
		t.Backup = m.backupID()
	}
	if kind == fsm.KindRestore && !terms.AcceptHistoryLoss && !t.ReplaceHistory {
		if err := m.checkHistorySurvives(s, t); err != nil {
			return 0, err
		}
		t.KeepHistory = true
	}
	if b, ok := s.Backups[t.Backup]; ok && t.Repository == "" {
		t.Repository = b.Repository
	}
	if kind == fsm.KindRestore || kind == fsm.KindVerify {
		// The state machine also refuses an unknown backup, but a misleading repository error would come first.
		if _, ok := s.Backups[t.Backup]; !ok {
			return 0, &fsm.Refusal{Rule: fsm.ErrNoBackup.Rule, Message: fmt.Sprintf("%s: %q", fsm.ErrNoBackup.Message, t.Backup), Hint: fsm.ErrNoBackup.Hint}
		}
	}
	if t.Repository == "" {
		t.Repository = m.defaultRepository()
		if t.Repository == "" {
			return 0, noDefaultRepository(m.repositories())
		}
	}
	t.Limit = m.taskLimit(kind, terms.Limit).Milliseconds()
	return m.proposeTask(ctx, kind, t, terms)
}

// checkHistorySurvives refuses a restore that would shorten the history of the member's node.
func (m *Coordinator) checkHistorySurvives(s *fsm.State, t fsm.Task) error {
	h := m.cluster.Peers()[t.Member].Report.History()
	b, ok := s.Backups[t.Backup]
	if !ok || h.Survives(b.Copies == fsm.CopiesSnapshot, b.Of.First, b.Of.Head) {
		return nil
	}
	why := h.Needs()
	if b.Copies == fsm.CopiesData && b.Of.First > 1 {
		why = fmt.Sprintf("the backup only starts at block %d", b.Of.First)
	}
	return control.Refuse(ErrBackupRefused, fmt.Sprintf("the restore %s, and %s", h.Loss(), why),
		"to accept that, add --accept-history-loss "+apiConsentHint("accept_history_loss"))
}

// proposeTask proposes a complete task, unless it cannot start.
func (m *Coordinator) proposeTask(ctx context.Context, kind string, t fsm.Task, terms RequestOptions) (uint64, error) {
	if err := m.retryCheck(ctx, func(s *fsm.State) error { return m.checkTask(s, kind, &t, terms) }); err != nil {
		return 0, err
	}
	return m.cluster.Propose(ctx, withStrictLimit(terms.Limit, m.newTask(kind, t, terms.Queue)), terms.Key)
}

// checkTask refuses a backup operation that cannot start, and sets t.Downtime if it may interrupt an irreplaceable
// node.
func (m *Coordinator) checkTask(s *fsm.State, kind string, t *fsm.Task, terms RequestOptions) error {
	t.Downtime = kind == fsm.KindRestore && s.Cluster.NoProducer // a restore implies consent to stop the node
	onlyProducer := t.Given && s.OnlyNode() == t.Member && m.lease.Holds(s.Lease)
	if onlyProducer || (kind == fsm.KindBackup && m.needsDowntime(s, *t)) {
		if err := m.askForDowntime(terms, s, t.Member); err != nil {
			return err
		}
		t.Downtime = true
	}
	if _, waits := s.WaitsFor(fsm.Operation{Kind: kind, Task: t}); waits && terms.Queue > 0 {
		return nil // fitness is checked when it starts
	}
	reason := m.taskBlocker(s, kind, *t)
	if reason == "" {
		return nil
	}
	if kind == fsm.KindBackup && s.OnlyNode() == "" && m.mayAskForDowntime(s) {
		t.Downtime = true // report the blocker that would remain even with consent
		reason = cmp.Or(m.taskBlocker(s, kind, *t), reason)
	}
	return control.Refuse(ErrBackupRefused, reason, m.taskHint(s, kind, *t))
}

// noDefaultRepository returns the refusal for a request that names no repository, when none or several are configured.
func noDefaultRepository(known []string) error {
	message := "several backup repositories are configured, but the request does not specify one"
	if len(known) == 0 {
		message = "no backup repository is configured"
	}
	return &fsm.Refusal{Rule: fsm.ErrAsked.Rule, Message: message, Hint: repositoryHint(known)}
}

// repositoryHint returns the hint for a missing or unknown repository name.
func repositoryHint(known []string) string {
	if len(known) == 0 {
		return "add a [backup.repositories.NAME] section to config.toml on each member; see backups.md in the manual"
	}
	return "use --repository with one of: " + strings.Join(known, ", ")
}

func (m *Coordinator) taskHint(s *fsm.State, kind string, t fsm.Task) string {
	known := m.repositories()
	isHolder := s.Lease.Open() && s.Lease.Holder == t.Member
	switch {
	case t.Given:
	case kind == fsm.KindRestore && isHolder && s.OnlyNode() != "":
		return "no other node can take over; to accept the downtime, restore a chain snapshot with --snapshot"
	case (kind == fsm.KindRestore || kind == fsm.KindBackup) && isHolder:
		return "hand production over first: roundtable handoff --wait"
	case !slices.Contains(known, t.Repository):
		return repositoryHint(known)
	}
	return rollHint
}

// newTask returns the entry that starts a backup operation.
func (m *Coordinator) newTask(kind string, t fsm.Task, queue time.Duration) fsm.StartOperation {
	wait := taskPlanTimeout
	if queue > 0 { // if it does not queue, the state machine sets the usual deadline
		wait = min(queue, maxWait)
	}
	return fsm.StartOperation{Name: kind, Task: &t, Queue: queue > 0, Deadline: m.now().Add(wait).UnixMilli()}
}

// defaultRepository returns this member's default repository or, if it has none, the only one in the cluster.
func (m *Coordinator) defaultRepository() string {
	if m.backups != nil {
		if own := m.backups.Repositories(); len(own) > 0 {
			return own[0]
		}
	}
	if names := m.repositories(); len(names) == 1 {
		return names[0]
	}
	return ""
}

// repositories returns the known repository names of all members.
func (m *Coordinator) repositories() []string {
	var names []string
	if m.backups != nil {
		names = slices.Clone(m.backups.Repositories())
	}
	for _, p := range m.cluster.Peers() {
		names = append(names, p.Report.Repositories...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Default time limits for a step of a backup operation.
const (
	defaultStepLimit = 2 * time.Hour
	listTimeout      = time.Hour // for steps that list a repository
)

func (m *Coordinator) taskLimit(kind string, asked time.Duration) time.Duration {
	switch {
	case asked > 0:
		return asked
	case kind == fsm.KindSweep || kind == fsm.KindScan:
		return listTimeout
	case m.stepLimit() > 0:
		return m.stepLimit()
	}
	return defaultStepLimit
}

// backupID returns a new backup id. Ids sort by time; this process's incarnation and a counter make them unique.
func (m *Coordinator) backupID() string {
	now := m.now().UTC()
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d %d", m.incarnation, m.backupIDs.Add(1), now.UnixNano()))
	return now.Format("20060102-150405-") + hex.EncodeToString(sum[:4])
}

// taskBlocker returns why no member can start a backup operation now, or "". Without a leader it returns "": the
// reports are unreliable, and the proposal will fail with an error that lists the members tried. The state machine
// refuses unknown members.
func (m *Coordinator) taskBlocker(s *fsm.State, kind string, t fsm.Task) string {
	if leader, _ := m.cluster.Leader(); leader == "" {
		return ""
	}
	if r, ok := s.Members[t.Member]; t.Member != "" && (!ok || !r.HasNode()) {
		return ""
	}
	_, _, reason := m.requestView(s, fsm.Operation{}).choose(kind, t)
	return reason
}
