package status

import (
	"testing"

	"roundtable/fsm"
)

func TestAMemberThatJoinsAfterAnUpgradeIsToldToInstallItFirst(t *testing.T) {
	upgrade := fsm.Operation{ID: 7, Kind: fsm.KindUpgrade, Outcome: fsm.Done, Roll: &fsm.Roll{
		Upgrade: &fsm.Upgrade{Tag: "v1.2.3"}, Members: []string{"a", "b", "c"}, Done: []string{"a", "b", "c"},
	}}
	for name, remembered := range map[string][]fsm.Operation{"remembered": {upgrade}, "forgotten": nil} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for id, runs := range map[string][2]string{
				"a": {"v1.2.3", "v1.2.3"}, "b": {"v1.2.3", "v1.2.3"}, "c": {configuredTag, "v1.2.2"},
			} {
				f.apply(fsm.PutHome{Member: id, Reported: fsm.NodeReport{Tag: runs[0]}})
				f.member(id, func(m *fsm.Member) { m.Node = runs[1] })
			}
			f.State.Operations = remembered
			f.want("warning versions_differ: *; on c, first make sure that the home has versions/v1.2.3, " +
				"or that upgrade.source and upgrade.auto_install are set; hint: roundtable upgrade v1.2.3 --yes --wait")
		})
	}
}
