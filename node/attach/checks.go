package attach

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
)

// survey is what one pass of the checks has found on the host. The "current" node is the one that the move would stop:
// the old node for attach, and the member's for detach.
type survey struct {
	state     State // zero if there is no manager yet, or it does not answer
	old       []oldNode
	api       Endpoint           // of the current node
	chainID   string             // empty if the current node does not answer
	schedules *nodeapi.Schedules // nil if it does not answer
	setup     oldSetup           // what the old node would start with; only for detach
}

func (m *move) detaching() bool { return m.command == "detach" }

func (m *move) survey(ctx context.Context) (now *survey, err error) {
	now = &survey{api: m.r.ChainAPI}
	if m.Cluster != nil {
		now.state, _ = m.state(ctx) // each check decides what it can tell without a manager
	}
	now.old, err = m.oldNodes()
	if err != nil {
		return now, err
	}
	if m.detaching() {
		now.api = now.state.NodeAPI
	} else if len(now.old) == 0 { // by now, another program may answer on its port
		now.api = Endpoint{}
	}
	if info, err := query(ctx, m.host, now.api, nodeAPI.Info); err == nil {
		now.chainID = info.ChainID
	}
	if schedules, err := query(ctx, m.host, now.api, nodeAPI.Schedule); err == nil {
		now.schedules = &schedules
		m.schedules = &schedules
	}
	if m.detaching() {
		now.setup, err = m.System.readOldSetup(ctx, m.r)
		if err != nil {
			return now, err
		}
		m.decideRole(now)
	}
	m.alone = m.signsAlone(ctx, now)
	return now, nil
}

// decideRole decides whether the old node will sign after a detach.
func (m *move) decideRole(now *survey) {
	m.oldSigns = m.r.Produced
	switch {
	case m.r.Produced, m.r.staysPassive(now.setup):
	case now.schedules == nil && m.planning: // detach may yet start the manager
		m.note("if the chain now requires the old node's key, the cluster yields to it; if that stays unknown, it starts paused")
	case now.schedules == nil:
		m.note("cannot determine which key the chain requires: the old node will start paused")
	case compareKeys(*now.schedules, now.setup.accounts, now.setup.keys).matches:
		m.note("the chain now requires the old node's key, and that node is not paused: it takes over production")
		m.oldSigns = true
	}
}

// signsAlone reports whether the current node works, although nobody else has produced a block in the last round. On
// error it returns false, which waives no check.
func (m *move) signsAlone(ctx context.Context, now *survey) bool {
	if !m.oldSigns || now.schedules == nil || (m.detaching() && !now.state.Ready) {
		return false
	}
	schedule := now.schedules.Active.Names()
	round := Round{Schedule: schedule, Ours: m.round.Ours}
	since := m.Now().Add(-time.Duration(round.slots()) * chain.SlotMillis * time.Millisecond)
	others := slices.DeleteFunc(slices.Clone(schedule), round.ours)
	if len(others) == 0 {
		return true
	}
	found, _ := query(ctx, m.host, now.api, func(api nodeAPI, ctx context.Context) (answer, error) {
		info, err := api.Info(ctx)
		if err != nil {
			return unknown, err
		}
		_, found := lastBlock(ctx, api, info.HeadNum, others, since)
		return found, nil
	})
	return found == no
}

// cannotTell fails a check that has no answer. The exception is a detach that would stop nothing that works: a refusal
// could then only prolong the outage.
func (m *move) cannotTell(now *survey, question, hint string) error {
	switch {
	case !m.detaching():
	case m.oldSigns && now.state.holder() != "":
		hint += "; or, to try at the risk of missed slots, first run: roundtable yield"
	case !m.oldSigns && now.state.Ready:
	default:
		m.note("not checked: %s", question)
		return nil
	}
	return &Problem{"cannot tell " + question, hint}
}

const repairNodeHint = "wait until this member's node runs, or leave production with the other members: " +
	"roundtable detach --keep-production"

// checkHome refuses to replace the home of an earlier attach that other members depend on.
func (m *move) checkHome(_ context.Context, _ *survey) error {
	if m.plan == nil || m.acted[homeStep] {
		return nil
	}
	earlier, err := ReadRecord(m.r.Home)
	switch {
	case isMissing(err):
		return nil
	case err != nil:
		return err
	case earlier.Step != Preparing || earlier.Others:
		return &Problem{
			m.r.Home + " belongs to an attach or detach that has not finished", "finish it first: roundtable detach",
		}
	}
	return nil
}

// checkChain makes sure that both sides are on one chain.
func (m *move) checkChain(_ context.Context, now *survey) error {
	r := m.r
	cluster := now.state.ChainID
	old := r.ChainID // the chain that detach expects the old node on
	if !m.detaching() && now.chainID != "" {
		old = now.chainID
	}
	differs := chainsDiffer(cluster, old)
	joinsAsProducer := m.oldSigns && m.plan != nil && !r.Founded
	switch {
	case differs && m.detaching():
		return &Problem{
			fmt.Sprintf("the cluster is now on chain %s, but the old node was on %s", cluster, old),
			"leave the old node stopped: roundtable detach --keep-production",
		}
	case differs:
		m.wrongCluster = true
		return &Problem{
			fmt.Sprintf("the cluster is on chain %s, but this nodeos is on %s", cluster, old),
			"use a join string from this chain's cluster, or select another nodeos: --unit NAME, or --pid PID",
		}
	case m.detaching():
		return m.checkData(now)
	case cluster != "" && old == "" && joinsAsProducer:
		return m.cannotTell(now, "whether this nodeos is on the cluster's chain, because it has no chain API that answers",
			"enable eosio::chain_api_plugin on a local address, restart nodeos, and repeat the command")
	}
	return nil
}

// chainsDiffer reports whether two chain IDs are both known, and not the same.
func chainsDiffer(a, b string) bool { return a != "" && b != "" && !strings.EqualFold(a, b) }

// checkData makes sure that the old node would find the data that the member's node has kept up to date.
func (m *move) checkData(now *survey) error {
	if _, err := os.Stat(m.r.Data); err != nil {
		return &Problem{"the old node's data folder is not usable: " + err.Error(), "move the data back, or link it there"}
	}
	if now.state.Node != "running" || now.schedules == nil {
		return nil
	}
	usesData, err := m.managedNodeRunning()
	if err != nil || usesData {
		return err
	}
	return m.cannotTell(now, "whether the data in "+m.r.Data+" is current, because this member's node does not use it",
		"move the data back, or link it there")
}

// checkAccounts makes sure that both sides sign for the same accounts.
func (m *move) checkAccounts(_ context.Context, now *survey) error {
	cluster := now.state.Ours
	switch {
	case m.plan != nil:
		return m.plan.verify(now.state)
	case !m.oldSigns:
		return nil
	case m.detaching():
		return m.checkOldAccounts(now)
	case len(now.old) == 0 || len(cluster) == 0: // there is nothing to stop, or no manager to take over
		return nil
	}
	return checkClusterSignsFor(now.old[0].accountsOr(m.r.Accounts), cluster)
}

func (m *move) checkOldAccounts(now *survey) error {
	file := m.r.oldConfigPath()
	own := now.setup.accounts
	cluster := now.state.Ours
	if len(own) == 0 {
		return &Problem{"the old node has no producer-name", "put it into " + file + ", even if a command line has it"}
	}
	for _, account := range cluster {
		if !slices.Contains(own, account) {
			return &Problem{
				fmt.Sprintf("the cluster signs for %s, but the old node only for %s", account, strings.Join(own, ", ")),
				"add its producer-name and its key to " + file + ", or take it out of the cluster's producers",
			}
		}
	}
	for _, e := range entries(now.schedules, own) {
		if len(cluster) > 0 && !slices.Contains(cluster, e.Name) && hasKey(e.Producer, now.setup.keys) {
			return &Problem{
				fmt.Sprintf("the old node would also sign for %s, which the cluster does not: another node may", e.Name),
				"remove its producer-name from " + file + ", or add it to the cluster's producers",
			}
		}
	}
	return nil
}

// checkOldConfig makes sure that config.ini can be set aside and put back.
func (m *move) checkOldConfig(_ context.Context, _ *survey) error {
	if m.r.Config == "" {
		return nil
	}
	if m.detaching() && m.r.configRewritten() {
		m.note("something has rewritten %s since attach: that version is kept beside it", m.r.Config)
	}
	return m.r.checkConfigReplaceable()
}

// checkOldNodeStarts makes sure that the way back is open.
func (m *move) checkOldNodeStarts(ctx context.Context, now *survey) error {
	isResumed := !m.detaching() && m.plan == nil
	if isResumed && len(now.old) == 0 { // only the cluster can end the outage
		return nil
	}
	if err := m.System.checkStartable(ctx, m.r); err != nil {
		return err
	}
	if m.detaching() {
		return m.checkOneTimeOptions(ctx)
	}
	return nil
}

// checkProgram makes sure that the next nodeos runs, and can read the state.
func (m *move) checkProgram(ctx context.Context, now *survey) error {
	r := m.r
	wasInterrupted := r.Step != Attached && r.Step != Kept // production may be down, so there is no time for a trial
	switch {
	case m.plan != nil && m.plan.Program != "":
		return m.plan.checkProgram(ctx)
	case !m.detaching(), r.Program == "", wasInterrupted:
		return nil
	}
	doubt, err := m.compareOldProgram(ctx)
	if doubt != nil {
		return m.cannotTell(now, doubt.Text, doubt.Hint)
	}
	return err
}

// checkKeys makes sure that the next signer has every key that the chain requires.
func (m *move) checkKeys(ctx context.Context, now *survey) error {
	if m.plan != nil {
		return m.plan.recheckKeys(ctx, now)
	}
	if !m.detaching() { // the manager has the keys by now, and its member is not fit without them
		return nil
	}
	setup := now.setup
	required, unanswered := m.requiredKeys(ctx, now, setup.accounts)
	signsWith := func(key string) bool {
		isRequired := slices.ContainsFunc(required, func(p nodeapi.Producer) bool {
			return slices.ContainsFunc(p.Keys, func(listed string) bool { return canonicalKey(listed) == key })
		})
		return m.oldSigns && (isRequired || len(required) == 0)
	}
	if err := setup.checkProviders(ctx, m.r, signsWith); err != nil {
		return err
	}
	if now.schedules == nil && m.oldSigns {
		return m.cannotTell(now, "which keys the chain requires, because this member's node does not answer", repairNodeHint)
	}
	if unanswered != nil && m.oldSigns {
		question := fmt.Sprintf("which keys are registered (%v)", unanswered)
		if err := m.cannotTell(now, question, repairNodeHint); err != nil {
			return err
		}
	}
	for _, producer := range required {
		switch {
		case hasKey(producer, setup.keys):
		case m.oldSigns:
			return m.r.missingKeyError(keyMatch{missingKeys: producer.Keys})
		default:
			m.note("the old node cannot stand in for %s: the chain requires %s, and it has no such key",
				producer.Name, strings.Join(producer.Keys, ", "))
		}
	}
	return nil
}

// requiredKeys returns the accounts' entries in the schedules, and the registrations of those that are in none.
// With an error, it returns those that it could read.
func (m *move) requiredKeys(ctx context.Context, now *survey, accounts []string) (all []nodeapi.Producer, failure error) {
	for _, account := range accounts {
		scheduled := entries(now.schedules, []string{account})
		for _, e := range scheduled {
			all = append(all, e.Producer)
		}
		if len(scheduled) > 0 {
			continue
		}
		// A chain without a system contract has no registrations.
		registered, err := query(ctx, m.host, now.api, func(api nodeAPI, ctx context.Context) ([]nodeapi.Producer, error) {
			return registrations(ctx, api, []string{account})
		})
		if err != nil {
			failure = err
		}
		all = append(all, registered...)
	}
	return all, failure
}

// checkSigner makes sure that production is still where the move expects it.
func (m *move) checkSigner(ctx context.Context, now *survey) error {
	if m.plan != nil {
		return m.checkPlanIsCurrent(ctx, now)
	}
	if m.detaching() && !m.oldSigns {
		return m.checkCanLeave(now.state)
	}
	if !m.oldSigns || len(now.old) > 0 {
		return nil
	}
	known, err := m.checkOtherProducer(ctx, now.state)
	if err != nil {
		m.thirdMaySign = true
		return err
	}
	// A member whose node has failed cannot take over either, so attach goes on to its rollback.
	if known || m.NoSigner || (!m.detaching() && now.state.Node == "failed") {
		return nil
	}
	m.thirdMaySign = true
	hint := "if none has, run: roundtable takeover; then repeat the command"
	if m.detaching() {
		hint = "if none has, run: roundtable detach --confirm-no-signer"
	}
	return &Problem{"cannot tell whether another node has taken over production in the meantime: " + now.state.Reason, hint}
}

func (m *move) checkPlanIsCurrent(ctx context.Context, now *survey) error {
	hasGoneSilent := m.r.ChainAPI.Address != "" && now.schedules == nil
	if len(now.old) == 0 || hasGoneSilent {
		m.oldWorking = false
		return errOldNodeStopped
	}
	return m.plan.recheck(ctx)
}

var errOldNodeStopped = stalePlan("nodeos was stopped or has stopped answering")

func stalePlan(change string) error {
	return &Problem{change + " since the plan was made", "run the command again for a new plan"}
}

// ownNode returns the process of the member's node, or nil.
func (m *move) ownNode() (*running.Node, error) {
	all, err := m.host.Using(m.r.Data)
	i := slices.IndexFunc(all, func(n running.Node) bool { return n.Managed })
	if err != nil || i < 0 {
		return nil, err
	}
	return &all[i], nil
}
