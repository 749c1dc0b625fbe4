package attach

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"roundtable/internal/instance"
)

// occupyDefaultUnit gives roundtable.service to a member in another home, and returns its drop-in.
func (m *machine) occupyDefaultUnit() string {
	m.system.Etc = m.dir + "/host"
	m.write("main net/config.toml", "")
	mainnet := service{home: m.dir + "/main net"}
	return m.write("host/"+dropInFile(mainnet.home), mainnet.files()[dropInFile(mainnet.home)])
}

func TestASecondChainNeedsItsOwnInstance(t *testing.T) {
	m := newMachine(t, producerINI)
	m.occupyDefaultUnit()
	for _, m.options.Home = range []string{instance.DefaultHome, m.dir + "/testnet"} {
		m.refuses("roundtable.service belongs to the manager in DIR/main net", "--instance NAME")
	}
	m.options.Home = instance.Name("testnet").Home()
	p := m.planHas("started: roundtable@testnet.service")
	for _, file := range p.record.Files {
		if !strings.Contains(file, "roundtable@testnet") {
			t.Errorf("the plan writes %s", file)
		}
	}
}

// A failed attach leaves its record behind, and another home may get the unit before that record is used again.
func TestAnOldRecordLeavesAnotherHomesUnitAlone(t *testing.T) {
	m := newMachine(t, producerINI)
	dropIn := m.occupyDefaultUnit()
	m.system.Run = func(_ context.Context, program string, args ...string) (string, error) {
		t.Errorf("ran %s %q", program, args)
		return "", nil
	}
	r := &Record{Home: m.dir + "/testnet", Data: m.dir + "/data", Files: []string{dropIn}}
	move := (&Steps{System: m.system, Now: time.Now, Say: t.Logf}).newMove(r, "detach")
	if move.runManager(t.Context()) == nil {
		t.Error("the start was not refused")
	}
	must(t, move.stopManager(t.Context()), m.system.uninstall(t.Context(), r))
	_, err := os.Stat(dropIn)
	must(t, err)
}
