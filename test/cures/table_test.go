package cures

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"roundtable/api/alert"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// A row causes alerts on a new cluster, does what they advise, and sees them end. It takes commands and values from the
// advice. Afterwards all members must be well, no slot signed twice, and every block log whole.
type row struct {
	codes    string // separated by spaces
	shape    drill.Options
	play     func(*cluster)
	shortens bool // the advice gives up old blocks, or the row has none to begin with
}

var table = map[string]row{
	"a second signer":          {codes: "double_signed gate_sealed", play: aSecondSigner, shortens: true},
	"a lost majority":          {codes: "no_leader member_down no_quorum_margin", play: aLostMajority},
	"no failover":              {codes: "no_holder maintenance", play: aFailureInMaintenance},
	"an unfit holder":          {codes: "holder_unfit", shape: wired, play: anUnfitHolder},
	"a lost chain":             {codes: "chain_lost", shape: wired, play: aLostChain},
	"missing votes":            {codes: "production_withheld finality_stands", shape: voting, play: missingVotes},
	"relays without blocks":    {codes: "old_head none_serving", shape: oneOfThree, play: relaysWithoutBlocks},
	"a damaged raft log":       {codes: "relay_isolated", shape: oneOfThree, play: aRelayWithADamagedLog},
	"a full relay":             {codes: "relay_full", shape: amongOthers, play: aFullRelay},
	"a filling state":          {codes: "state_full", play: aFillingState},
	"a full state":             {codes: "state_full", play: aFullState},
	"a size in the arguments":  {codes: "state_full", shape: pair, play: aStateSizeInTheArguments},
	"a full disk":              {codes: "disk_full", shape: pair, play: aFullHistoryDisk},
	"a bad package":            {codes: "member_unfit", shape: pair, play: aBadPackage},
	"a new package":            {codes: "program_replaced", shape: pair, play: aNewPackage},
	"a wrapper":                {codes: "node_wrapped", shape: pair, play: aWrapperWithoutExec},
	"half an upgrade":          {codes: "versions_differ", shape: versioned, play: halfAnUpgrade},
	"a host without a version": {codes: "versions_differ", shape: versioned, play: aHostWithoutTheVersion},
	"a stranded node":          {codes: "node_stranded node_without_blocks", play: aStrandedNode, shortens: true},
	"nothing to recover from":  {codes: "cannot_recover", shape: pair, play: nothingToRecoverFrom, shortens: true},
	"a dirty state":            {codes: "alarm.dirty", shape: pair, play: aDirtyState, shortens: true},
	"a missing first snapshot": {codes: "alarm.bootstrap", shape: pair, play: aBadBootstrap, shortens: true},
	"a history without state":  {codes: "snapshot_needed", shape: pair, play: aHistoryWithoutState, shortens: true},
	"data that is set aside":   {codes: "data_set_aside", shape: pair, play: dataSetAside, shortens: true},
	"a lost record of votes":   {codes: "alarm.votes", shape: voting, play: aLostRecordOfVotes},
	"a wrong finalizer key":    {codes: "finalizer_setup", shape: voting, play: aBrokenActivationKey},
	"a wrong config.toml":      {codes: "alarm.config setting_waits", shape: single, play: aWrongConfigFile},
	"a wrong nodeos.ini":       {codes: "configuration_failed", shape: pair, play: aWrongTemplate},
	"a wrong overlay":          {codes: "configuration_failed", shape: pair, play: aWrongOverlay},
	"a state that cannot fit":  {codes: "alarm.config", shape: pair, play: aStateThatCannotFit},
	"a manual rollout":         {codes: "configuration_waits", shape: pair, play: aManualRollout},
	"different lists":          {codes: "rules_differ lines_dropped", shape: pair, play: differentLists},
	"different accounts":       {codes: "producers_differ not_scheduled", shape: single, play: differentAccounts},
	"a broken key file":        {codes: "key_file_problem", shape: single, play: aBrokenKeyFile},
	"expired certificates":     {codes: "certificate_ends", shape: secure, play: expiredCertificates},
	"a lost CA key":            {codes: "ca_key_missing", shape: secure, play: aLostCAKey},
	"a single peer":            {codes: "single_point_of_failure", shape: amongOthers, play: aSinglePeer},
	"an expiring token":        {codes: "token_expires", shape: secure, play: anExpiringToken},
	"dead receivers":           {codes: "notification_failed heartbeat_failed", shape: single, play: deadReceivers},
	"a dead outside API":       {codes: "outside_unusable", shape: oneOfThree, play: aDeadOutsideAPI},
	"too few members":          {codes: "one_member two_members", play: tooFewMembers},
	"a missing backup key":     {codes: "alarm.backup", shape: single, play: aMissingBackupKey},
	"a missing share":          {codes: "backup_failed plan_failed", shape: pair, play: aMissingShare},
	"a harmful bucket rule":    {codes: "bucket_rule", shape: pair, play: aHarmfulBucketRule},
	"a damaged backup":         {codes: "backup_damaged", shape: pair, play: aDamagedBackup},
	"a corrected job":          {codes: "settings_differ job_files_differ", play: aCorrectedJob},
	"a broken job":             {codes: "job_file_refused job_failing job_file_missing", shape: single, play: aBrokenJob},
	"a job without a standby":  {codes: "job_overdue", shape: single, play: aJobWithoutAStandby},
	"too many items":           {codes: "job_items_full", shape: single, play: tooManyItems},
	"an item that stays":       {codes: "job_item_stuck", shape: single, play: anItemThatStays},
	"a reader's port in use":   {codes: "reader_not_listening", shape: withReader, play: aReadersPortInUse},
	"a reader's folder":        {codes: "reader_down", shape: withReader, play: anUnusableReaderFolder},
	"a relayer":                {codes: "reader_setting", shape: withReader, play: aRelayer},
	"a damaged bundle":         {codes: "reader_conflict", shape: withReader, play: aDamagedBundle},
}

var (
	wired       = drill.Options{Producers: 4, Wire: true}
	voting      = drill.Options{Savanna: true, Producers: 4, Wire: true}
	oneOfThree  = drill.Options{Managers: 1, Producers: 3, Wire: true}
	amongOthers = drill.Options{Producers: 3}
	versioned   = drill.Options{Managers: 2, Versions: true}
	secure      = drill.Options{Secure: true}
)

// elsewhere has the rows that are tests of other packages, as FILE:TEST.
var elsewhere = map[string]string{
	"last_resort_sent":     "jobs/lastresort_test.go:TestOnlyTheChainDecides",
	"last_resort_unready":  "jobs/lastresort_test.go:TestOnlyTheChainDecides",
	"signing_key_missing":  "cluster/signingkey_test.go:TestAKeyThatIsAddedTooLate",
	"signing_key_retained": "cluster/signingkey_test.go:TestAKeyThatIsRemovedTooEarly",
	"held":                 "cluster/restore_test.go:TestALostClusterComesBack",
	"job_in_doubt":         "jobs/recover_test.go:TestARecoveryPaysNothingAgain",
	"reader_gap":           "reader/hold_test.go:TestAGapIsFilledByAReplay",
	"reader_node_held":     "reader/hold_test.go:TestTheNodeIsHeld",
}

// reasons says why the remaining alerts have no row.
var reasons = map[string]string{
	"it is a note, and nothing is wrong": "node_working produced_outside upgrade_unfinalized member_unconfirmed vote_taken",
	"it records an event, and ends with time rather than by a cure": "alarm.doubled alarm.superseded alarm.diverged " +
		"alarm.disk alarm.blocks alarm.join slots_missed job_events_dropped",
	"it ends by itself within a minute of a start":                                    "catching_up",
	"it stays for five minutes after its cure; the live keys' rows change its limits": "requests_refused",
	"it passes within seconds, or becomes no_holder or no_leader":                     "holder_paused holder_silent no_majority",
	"its advice is to wait, or to repair a host, a network or the chain": "management_stopped leader_flapping " +
		"finalizer_went_back finalizer_unchecked member_deaf no_standby slots_not_counted " +
		"outside_disagrees log_stuck reader_behind chain_stands crash_loop work_hangs",
	"its command changes no setting, file or data": "members_without_vote removed_member_runs feature_stopped plan_late " +
		"backup_old verify_old",
	"it needs homes of an older release; the tests of the floor in package cluster follow its advice": "upgrade_waits",
	"it needs hosts that are restored from images; the episodes follow its hint when it comes":        "histories_differ",
	"its cure is a transaction to the system contract, sent with another program": "finalizer_silent not_registered " +
		"finalizer_key_exposed",
	"it takes five minutes to hours to arise":                  "snapshot_old reader_uploads_late job_stuck job_behind record_missing",
	"it takes hundreds of pinned backups":                      "catalogue_full",
	"it depends on elections that a test cannot cause at will": "members_far_apart",
}

func TestEveryAlertHasARowOrAReason(t *testing.T) {
	hasRow := map[string]bool{}
	for _, r := range table {
		for code := range strings.FieldsSeq(r.codes) {
			hasRow[code] = true
		}
	}
	for code, test := range elsewhere {
		hasRow[code] = true
		requireTest(t, test)
	}
	excused := strings.Fields(strings.Join(slices.Collect(maps.Values(reasons)), " "))
	var declared []string
	for _, a := range alert.Types() {
		declared = append(declared, a.Code)
	}
	requireEachOnce(t, slices.AppendSeq(slices.Clone(excused), maps.Keys(hasRow)), declared)
	t.Logf("%d alerts have a row, and %d a reason", len(hasRow), len(excused))
}

func requireTest(t *testing.T, fileAndName string) {
	t.Helper()
	if file, name, _ := strings.Cut(fileAndName, ":"); !strings.Contains(kit.ReadFile(t, "../"+file), "func "+name+"(") {
		t.Errorf("got no %s in %s, want the table to name a test that exists", name, file)
	}
}

func requireEachOnce(t *testing.T, listed, declared []string) {
	t.Helper()
	count := map[string]int{}
	for _, name := range listed {
		if count[name]++; !slices.Contains(declared, name) {
			t.Errorf("got an entry for %s, want only names that are declared", name)
		}
	}
	for _, name := range declared {
		if count[name] != 1 {
			t.Errorf("%s: got %d entries, want either a row or a reason", name, count[name])
		}
	}
}

func TestCures(t *testing.T) {
	t.Attr("ci", "cures")
	t.Parallel()
	for _, name := range kit.Sample(t, "rows", slices.Sorted(maps.Keys(table))) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			table[name].check(t)
		})
	}
}

func (r row) check(t *testing.T) {
	c := newCluster(t, r.shape)
	r.play(c)
	requireEachOnce(t, c.cured, strings.Fields(r.codes))
	for _, m := range c.Members {
		now := drill.SlotNow()
		c.awaitMember(m, "is fit and gets blocks", func(m wire.Member) bool { return m.Fit && uint64(m.Head.Slot) > now })
		_, info, err := box.HTTP(t.Context(), "GET", m.NodeHTTP()+"/v1/chain/get_info")
		if c.must(err); !r.shortens {
			c.must(matches(info, `"earliest_available_block_num": ?1\b`))
		}
	}
	o, err := c.api().Overview(t.Context())
	c.must(err)
	for _, a := range o.Alerts {
		if slices.Contains(c.cured, a.Code) {
			t.Errorf("got %q again, want the cure to last", a.Text)
		}
	}
}
