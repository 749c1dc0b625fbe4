package attach

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"roundtable/chain/nodeargs"
	"roundtable/test/kit"
)

func TestDetachTriesTheOldConfiguration(t *testing.T) {
	sim := filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos")
	for name, c := range map[string]struct{ config, want string }{
		"unchanged":         {liveINI, "<nil>"},
		"an unknown option": {producerINI + "chain-state-db-size = 1\n", "not start: unknown option chain-state-db-size"},
		"a bad value":       {producerINI + "chain-state-db-size-mb = 64G\n", "chain-state-db-size-mb"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, producerINI)
			m.runAsTester()
			r := m.plan().record
			r.Step = Attached
			r.Program = cmp.Or(os.Getenv("ROUNDTABLE_TEST_NODEOS"), sim)
			settings, err := nodeargs.ParseINI(m.concrete(c.config))
			must(t, err)
			detach := (&Steps{System: m.system, Say: t.Errorf}).newMove(r, "detach")
			err = detach.checkOldConfigLoads(t.Context(), &survey{setup: oldSetup{settings: settings}})
			m.contains(fmt.Sprint(err), c.want, "!SECRET")
			if _, err := os.Stat(filepath.Join(m.dir, "live")); err == nil {
				t.Error("the trial has written to the live node's folders")
			}
		})
	}
}
