package control

import (
	"fmt"
	"slices"
	"strings"

	"roundtable/fsm"
)

// A node and its gate read their accounts from config.toml, so each member's file must change before the cluster's list
// of producers does.

// missingAccount reports whether a member is known not to sign for an account.
func missingAccount(s *fsm.State, id, account string) bool {
	has := s.Members[id].Producers
	return len(has) > 0 && !slices.Contains(has, account)
}

// lacksAccounts reports whether a member is known not to sign for all accounts of the cluster.
func lacksAccounts(s *fsm.State, id string) bool {
	return slices.ContainsFunc(s.Cluster.Producers, func(account string) bool { return missingAccount(s, id, account) })
}

// checkProducers refuses to add an account that a member would not sign for, or to remove one that a member still signs
// for. This member's own record may lag behind its configuration, so self replaces it.
func checkProducers(s *fsm.State, self fsm.Member, want []string) error {
	var problems []string
	for _, id := range s.MemberIDs() {
		has := s.Members[id].Producers
		if id == self.ID {
			has = self.Producers
		}
		for _, account := range want {
			if len(has) > 0 && !s.Cluster.Ours(account) && !slices.Contains(has, account) {
				problems = append(problems, fmt.Sprintf("%s does not sign for %q", id, account))
			}
		}
		for _, account := range has {
			if s.Cluster.Ours(account) && !slices.Contains(want, account) {
				problems = append(problems, fmt.Sprintf("%s still signs for %q", id, account))
			}
		}
	}
	if len(problems) == 0 {
		return nil
	}
	return Refuse(fsm.ErrConfig, strings.Join(problems, ", "), "on one member at a time, set the producers in "+
		"config.toml, add any new signing key, and run roundtable reload; then repeat this command")
}
