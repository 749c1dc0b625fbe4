package status

import (
	"cmp"
	"slices"
	"strings"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// causeTexts has the words for each cause. MEMBERS stands for those that it is about.
var causeTexts = map[fsm.OutageCause]string{
	fsm.OutageYielded:     "the node outside the cluster did not sign",
	fsm.OutageMembersDown: "there was no majority without MEMBERS, which were down",
	fsm.OutageNoLeader:    "there was no raft leader",
	fsm.OutageRecovered:   "members were lost, until the cluster was recovered or restored",
	fsm.OutageChainLost:   "the cluster had lost the chain",
	fsm.OutageSigner:      "the signer failed",
	fsm.OutageDeclined:    "nodeos did not produce",
	fsm.OutagePaused:      "nodeos paused for lack of votes",
	fsm.OutageStopped:     "MEMBERS was stopped, and no member took over",
	fsm.OutageNoMember:    "no member could take over from MEMBERS",
	fsm.OutageFailover:    "failover from MEMBERS",
	fsm.OutageHandoff:     "handoff to MEMBERS",
	fsm.OutageRefused:     "MEMBERS could not sign",
	fsm.OutageMinor:       "all at a change of producers",
	fsm.OutageDropped:     "the chain dropped blocks that we had signed",
	fsm.OutageUnknown:     "the cause is not known",
}

// causeText says a cause in one statement.
func causeText(cause fsm.OutageCause, members []string) string {
	text := cmp.Or(causeTexts[cause], string(cause))
	names := strings.Replace(strings.Join(members, " and "), " and ", ", ", max(0, len(members)-2))
	switch {
	case cause == fsm.OutageFailover && len(members) == 2 && members[0] == members[1]:
		return members[0] + " lost the lease and got it again"
	case cause == fsm.OutageFailover:
		names = strings.Join(members, " to ")
	}
	return strings.Replace(text, "MEMBERS", names, 1)
}

// consequenceTexts replaces the texts that name members, since a consequence is stored without them.
var consequenceTexts = map[fsm.OutageCause]string{
	fsm.OutageMembersDown: "too many members were down",
	fsm.OutageStopped:     "the holder was stopped", fsm.OutageNoMember: "no member could take over",
	fsm.OutageFailover: "a failover", fsm.OutageHandoff: "a handoff",
}

// outageView returns the view of a record.
func outageView(state *fsm.State, o fsm.Outage) wire.Outage {
	cause := cmp.Or(o.Cause, fsm.OutageUnknown)
	view := wire.Outage{
		Since: FormatSlot(o.First), FirstSlot: o.First, LastSlot: o.Last, Missed: o.Missed, Times: o.Repeats + 1,
		Accounts: o.Accounts, Cause: string(cause), Members: o.Members, Text: causeText(cause, o.Members),
		Detail: fsm.ShownText(o.Detail),
	}
	if !isOngoing(state, o) {
		view.Until = FormatSlot(o.Last + 1)
	}
	for _, also := range o.Also {
		view.Also = append(view.Also, cmp.Or(consequenceTexts[also], causeText(also, nil)))
	}
	return view
}

// isOngoing reports whether a scheduled account's last counted slot is part of an outage that is no moment's fault.
func isOngoing(state *fsm.State, o fsm.Outage) bool {
	return slices.ContainsFunc(o.Accounts, func(account string) bool {
		for _, w := range slices.Backward(state.Round.Windows) {
			if w.Producer == account {
				return w.Signed == 0 && w.First <= o.Last && slices.Contains(state.Round.Schedule, account)
			}
		}
		return false
	})
}
