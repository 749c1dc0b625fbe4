package update

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/internal/fsutil"
	"roundtable/internal/logkey"
	"roundtable/internal/memo"
	"roundtable/node"
	"roundtable/node/finalizer"
)

// An operator-supplied finalizer key may belong to a node outside the cluster, and only the chain can tell. The node
// therefore runs without such a key until the chain shows that nobody is voting with it, and is then restarted.

const (
	chainTimeout    = 2 * time.Second  // for a request to the local node
	keyCheckTimeout = 30 * time.Second // how long a key's check may stall before that is reported

	attachRecord = "attached.json" // same as attach.RecordName
)

// suppliedKeys tracks the check of operator-supplied keys. Updater.mu guards it.
type suppliedKeys struct {
	written    []string // keys in the node's last config.ini
	offered    []string // keys in the configuration on disk
	watches    map[string]*finalizer.Watch
	advancedAt time.Time // when the check last made progress
	problem    string    // why the node runs without a key, if an operator should be told
}

// inheritKeys skips the check for keys that the node had under an earlier release, or before `roundtable attach` (which
// stops the nodeos that used them). It is called before anything runs.
func (u *Updater) inheritKeys() {
	c := u.Config()
	if u.configs.Started != "" || u.configs.Worked != "" {
		ini, _ := os.ReadFile(filepath.Join(c.Node.ConfigDir, "config.ini")) // if unreadable, all keys are checked
		u.supplied.written = finalizer.Keys(string(ini))
	} else if fsutil.IsPresent(filepath.Join(c.Manager.Home, attachRecord)) {
		lines, _, _ := u.ownLines() // open reports any error
		u.supplied.written = finalizer.Keys(lines)
	}
	for _, key := range u.supplied.written {
		u.setStanding(key, u.standing(key))
	}
	u.supplied.watches = map[string]*finalizer.Watch{}
	u.supplied.advancedAt = u.opened
}

// standing returns a key's status, which determines whether the node may use it. Sandbox keys are always usable, since
// they are generated with the chain. The caller holds u.mu.
func (u *Updater) standing(key string) finalizer.KeyStatus {
	s := finalizer.StatusOf(u.Config().Manager.Home, key)
	if u.Config().Sandbox || (s != finalizer.InUse && slices.Contains(u.supplied.written, key)) {
		return finalizer.Own
	}
	return s
}

func (u *Updater) setStanding(key string, s finalizer.KeyStatus) {
	if err := finalizer.SetStatus(u.Config().Manager.Home, key, s); err != nil {
		u.Log.Warn("cannot save the check of a finalizer key", "key", key, logkey.Err, err)
	}
}

// withheldKeys returns the configured keys that the node must not use. The caller holds u.mu.
func (u *Updater) withheldKeys() []string {
	usable := func(key string) bool { return u.standing(key).Usable() }
	return slices.DeleteFunc(finalizer.Keys(u.adopted.Template), usable)
}

// permittedConfig returns the next start's configuration without the withheld keys. The caller holds u.mu.
func (u *Updater) permittedConfig() configuration {
	conf := u.adopted
	conf.Template = finalizer.Without(conf.Template, u.withheldKeys())
	return conf
}

// recordKeys records the keys in a new config.ini. A removed key is checked again if re-added. The caller holds u.mu.
func (u *Updater) recordKeys(keys []string) {
	for _, key := range u.supplied.written {
		if !slices.Contains(keys, key) && u.standing(key) == finalizer.Own {
			u.Log.Warn("the node no longer has a finalizer key", "key", key)
			u.setStanding(key, finalizer.Unknown)
		}
	}
	for _, key := range keys {
		u.setStanding(key, finalizer.Own)
	}
	u.supplied.written = keys
	clear(u.supplied.watches)
	for _, key := range u.withheldKeys() {
		u.Log.Info("the node starts without a finalizer key that another node may be using", "key", key)
	}
}

func (u *Updater) sampleVotes(ctx context.Context) (finalizer.Sample, error) {
	if u.Node.Supervisor == nil || u.Node.Supervisor.Status().State != node.StateRunning {
		return finalizer.Sample{}, errors.New("the node is not running")
	}
	ctx, cancel := context.WithTimeout(ctx, chainTimeout)
	defer cancel()
	v, _ := u.Node.Monitor.View()
	return finalizer.ReadSample(ctx, u.Node.Client, v, chain.SlotAt(u.Now().UnixMilli()))
}

// missingKeys returns the keys that the node's config.ini lacks. The caller holds u.mu.
func (u *Updater) missingKeys(keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool { return slices.Contains(u.supplied.written, key) })
}

// wantedKeys returns the keys in the adopted configuration and in the one on disk. The caller holds u.mu.
func (u *Updater) wantedKeys() []string {
	return slices.Concat(adoptedKeys(u.adopted.Template), u.supplied.offered)
}

// adoptedKeys is needed every second, and a template may be long.
var adoptedKeys = memo.Func(finalizer.Keys)

// offerKeys records the keys in the configuration on disk. A key that was withdrawn before the node got it is checked
// again if re-added. The caller holds u.mu.
func (u *Updater) offerKeys(keys []string) {
	u.supplied.offered = keys
	if err := finalizer.ForgetFree(u.Config().Manager.Home, u.wantedKeys()); err != nil {
		u.Log.Warn("cannot save the check of a finalizer key", logkey.Err, err)
	}
}

// followSuppliedKeys watches the keys that the node does not have yet, and gives the node those that no other node is
// using. It also watches keys that are waiting for a rollout, so that no second restart is needed after the rollout.
func (u *Updater) followSuppliedKeys(ctx context.Context, s *fsm.State) {
	u.mu.Lock()
	wanted := u.wantedKeys()
	idle := len(u.missingKeys(slices.Clone(wanted))) == 0 && u.supplied.problem == ""
	if idle {
		u.supplied.advancedAt = u.Now()
	}
	u.mu.Unlock()
	if idle {
		return
	}
	sample, err := u.sampleVotes(ctx) // after an error, every key's status stays unknown

	u.mu.Lock()
	if v, _ := u.Node.Monitor.View(); !v.Running || v.Syncing { // these cases have their own alerts
		u.supplied.advancedAt = u.Now()
	}
	slices.Sort(wanted)
	for _, key := range u.missingKeys(slices.Compact(wanted)) {
		u.observeKey(key, sample)
	}
	problem := u.withheldProblem()
	changed := problem != u.supplied.problem
	u.supplied.problem = problem
	u.mu.Unlock()

	if changed {
		u.checkDisk()
	}
	if err == nil {
		u.restartForSuppliedKeys(ctx, s)
	}
}

// observeKey updates the status of a key that the node does not have yet. The caller holds u.mu.
func (u *Updater) observeKey(key string, sample finalizer.Sample) {
	before := u.standing(key)
	if before == finalizer.Own || before == finalizer.InUse {
		return
	}
	w := u.supplied.watches[key]
	if w == nil {
		w = new(finalizer.Watch)
		u.supplied.watches[key] = w
	}
	now := w.Observe(key, sample)
	if before == finalizer.Unknown && (w.IsCountingSilence() || now != before) {
		u.supplied.advancedAt = u.Now()
	}
	if now == finalizer.Free && now != before && sample.Active != nil && !sample.InPolicy(key) {
		u.Log.Warn("the chain cannot show whether another node has a finalizer key that is not active", "key", key)
	}
	if now != finalizer.Unknown {
		u.setStanding(key, now)
	}
}

// withheldProblem returns why the node is running without a configured key, unless that is about to be resolved. The
// caller holds u.mu.
func (u *Updater) withheldProblem() string {
	for _, key := range u.missingKeys(finalizer.Keys(u.adopted.Template)) {
		text := fmt.Sprintf("runs without the finalizer key %s...", finalizer.Short(key))
		switch standing := u.standing(key); {
		case standing == finalizer.InUse:
			if u.onDisk != "" && u.onDisk != u.configs.Adopted && !slices.Contains(u.supplied.offered, key) {
				return text + ", which its new configuration no longer has. To apply that, run: roundtable rollout"
			}
			return text + ", because another node has voted with it: " +
				finalizer.InUseHint(u.Config().Manager.Home, key, finalizer.Keys(u.adopted.Template))
		case u.Now().Sub(u.supplied.advancedAt) < keyCheckTimeout:
		case standing == finalizer.Unknown:
			return text + ", because the chain shows no votes, so it is unknown whether another node uses the key. " +
				"If no other node has it, run on this host: roundtable finalizer reset"
		default:
			return text + " until its node restarts: roundtable rollout"
		}
	}
	return ""
}

// restartForSuppliedKeys restarts a node whose withheld key has become usable.
func (u *Updater) restartForSuppliedKeys(ctx context.Context, s *fsm.State) {
	if !u.Node.Changing.TryLock() {
		return
	}
	defer u.Node.Changing.Unlock()
	if !u.planKeyRestart(s) {
		return
	}
	u.Log.Info("restarting the node with its finalizer key")
	if err := u.become(ctx, "", "", func(int, string) {}); err != nil && ctx.Err() == nil {
		u.Log.Warn("cannot restart the node with its finalizer key", logkey.Err, err)
	}
}

// planKeyRestart reports whether to restart the node now for a key that has become usable. A node that is producing or
// may vote waits for a rollout instead, which hands off those duties first. It does not wait if no other member could
// take them over.
func (u *Updater) planKeyRestart(s *fsm.State) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	me, usable := u.Config().Manager.ID, u.missingKeys(finalizer.Keys(u.permittedConfig().Template))
	if len(usable) == 0 || u.configs.checkKeys(finalizer.Keys(u.adopted.Template)) != nil ||
		slices.ContainsFunc(s.RunningOperations(), fsm.Operation.Disruptive) {
		return false
	}
	if node, _ := u.Node.Monitor.View(); fsm.HardForkNearReason(s, node.Head.Num) != "" {
		return false
	}
	alone := !slices.ContainsFunc(s.MemberIDs(), func(id string) bool { return id != me && s.Members[id].MaySign() })
	needed := (s.Lease.Open() && s.Lease.Holder == me) || len(u.supplied.written) > 0
	if (alone || !needed) && !s.Cluster.Maintenance && !s.Members[me].Maintenance {
		return true
	}
	if !u.outdated {
		u.outdated = true
		u.poke()
	}
	return false
}

// AllowFinalizer extends ResetFinalizer: if no vote record was lost, it lets the node use the withheld keys, on the
// operator's word that no other node has them. It rejects a key that is seen voting, or whose votes this node cannot
// see.
func (u *Updater) AllowFinalizer() ([]string, error) {
	if keys, err := u.ResetFinalizer(); err != nil || len(keys) > 0 {
		return keys, err
	}
	sample, sampleErr := u.sampleVotes(context.Background())
	u.mu.Lock()
	defer u.mu.Unlock()
	keys := u.withheldKeys()
	if err := u.configs.checkKeys(keys); err != nil {
		return nil, &fsm.Refusal{Rule: fsm.ErrFinalizer.Rule, Message: reason(err)}
	}
	for _, key := range keys {
		if sampleErr != nil || !sample.CanConfirm(key, u.standing(key)) {
			return nil, &fsm.Refusal{
				Rule:    fsm.ErrFinalizer.Rule,
				Message: fmt.Sprintf("this node cannot see whether another node votes with %s...", finalizer.Short(key)),
				Hint:    "run this again once roundtable status shows that the node is in sync",
			}
		}
	}
	if i := slices.IndexFunc(keys, sample.IsVoting); i >= 0 {
		return nil, &fsm.Refusal{
			Rule:    fsm.ErrFinalizer.Rule,
			Message: fmt.Sprintf("another node is voting with the finalizer key %s...", finalizer.Short(keys[i])),
			Hint:    "stop that node for good, wait 10 seconds, and run this again",
		}
	}
	for _, key := range keys {
		if err := finalizer.SetStatus(u.Config().Manager.Home, key, finalizer.Free); err != nil {
			return nil, err
		}
		delete(u.supplied.watches, key)
		u.supplied.advancedAt = u.Now()
		u.Log.Warn("an operator confirms that no other node has a finalizer key", "key", key)
	}
	return keys, nil
}
