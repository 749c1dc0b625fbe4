package node

import (
	"path/filepath"
	"testing"

	"roundtable/test/kit"
)

// nodeos accepts any unambiguous prefix of an option, so the manager must read both forms alike.
func TestAnAbbreviatedDiskThresholdCounts(t *testing.T) {
	for _, option := range []string{"--resource-monitor-space-absolute-gb", "--resource-monitor-space-absolute"} {
		t.Run(option, func(t *testing.T) {
			dir := t.TempDir()
			s := &Supervisor{cfg: Config{DataDir: dir, ConfigDir: dir}, lastArgs: []string{option, "3"}}
			if got := s.Reserved(dir); got != 3<<30 {
				t.Errorf("the manager reserves %d MiB for nodeos, want 3072", got>>20)
			}
		})
	}
}

// spellings returns every form of an option, from its shortest abbreviation to its full name.
func spellings(shortest, full, value string) (all [][]string) {
	for n := len(shortest); n <= len(full); n++ {
		if value == "" {
			all = append(all, []string{full[:n]})
		} else {
			all = append(all, []string{full[:n], value}, []string{full[:n] + "=" + value})
		}
	}
	return all
}

func TestEveryOptionThatIsReadMayBeAbbreviated(t *testing.T) {
	dir := t.TempDir()
	with := func(args []string) *Supervisor {
		return &Supervisor{cfg: Config{DataDir: dir, ConfigDir: dir}, lastArgs: args}
	}
	refused := func(args []string) bool {
		s := good()
		s.Args, s.SendsTransactions = args, true
		_, err := Build(s)
		return err != nil
	}
	sparesTheState := func(args []string) bool {
		l := DefaultLayout(t.TempDir())
		kit.WriteFile(t, filepath.Join(l.State, "notes"), "the only copy")
		left, err := l.protectForeignFiles(args)
		return err != nil || len(left) < len(args)
	}
	for _, c := range []struct {
		shortest, full, value string
		counts                func(args []string) bool
	}{
		{"--resource-monitor-space-t", "--resource-monitor-space-threshold", "100",
			func(a []string) bool { return with(a).Reserved(dir) == 0 }},
		{"--resource-monitor-n", "--resource-monitor-not-shutdown-on-threshold-exceeded", "",
			func(a []string) bool { return with(a).Reserved(dir) == minFreeBytes }},
		{"--chain-state-db-g", "--chain-state-db-guard-size-mb", "7",
			func(a []string) bool { return with(a).StateGuard() == 7<<20 }},
		{"--blocks-d", "--blocks-dir", "/x", func(a []string) bool { return with(a).Layout().Blocks == "/x" }},
		{"--blocks-r", "--blocks-retained-dir", "/x", func(a []string) bool { return with(a).Layout().Retained == "/x" }},
		{"--blocks-a", "--blocks-archive-dir", "/x", func(a []string) bool { return with(a).Layout().Archive == "/x" }},
		{"--state-d", "--state-dir", "/x", func(a []string) bool { return with(a).Layout().State == "/x" }},
		{"--snapshots", "--snapshots-dir", "/x", func(a []string) bool { return with(a).Layout().Snapshots == "/x" }},
		{"--finalize", "--finalizers-dir", "/x", func(a []string) bool { return with(a).Layout().Finalizers == "/x" }},
		{"--genesis-j", "--genesis-json", "/x", hasGenesisArg},
		{"--dee", "--deep-mind", "", refused},
		{"--ap", "--api-accept-transactions", "false", refused},
		{"--rep", "--replay-blockchain", "", sparesTheState},
		{"--ha", "--hard-replay-blockchain", "", sparesTheState},
	} {
		if c.counts([]string{"--max-clients=1"}) {
			t.Errorf("%s counts although it is not given", c.full)
		}
		for _, args := range spellings(c.shortest, c.full, c.value) {
			if !c.counts(args) {
				t.Errorf("%q is not read as %s", args, c.full)
			}
		}
	}
}
