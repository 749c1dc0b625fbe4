package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// A node that works for twice the configured limit is waited for, but not beyond a limit in the request.
func TestProgressExtendsOnlyAConfiguredLimit(t *testing.T) {
	t.Parallel()
	b := box.New(t, built, drill.Options{
		Env: []string{"ROUNDTABLE_NODE_STOP_TIMEOUT=5s", "ROUNDTABLE_UPGRADE_STEP_TIMEOUT=8s"},
	})
	m := b.Members[2]
	box.EditConfig(t, m, map[string]string{`args = \[`: `args = ["--sim-slow-start", "16s", `})
	b.Up()
	restart := []string{"restart", m.ID, "--home", m.Home, "--yes", "--wait"}
	if code, out := command(t, restart...); code != 0 || !strings.Contains(out, "processed in") {
		t.Errorf("exit code %d: %s", code, out)
	}
	if code, out := command(t, append(restart, "--limit", "8s")...); code != 1 || !strings.Contains(out, "within 8s") {
		t.Errorf("with --limit, exit code %d: %s", code, out)
	}
}

// Every member, the holder too, stands still for a minute. Nobody is alarmed, and there is always a standby.
func TestLongSnapshotsTakeTurns(t *testing.T) {
	t.Parallel()
	b := box.New(t, built, drill.Options{Profile: "bad-day", Producers: 3, Savanna: true})
	defer func() { box.Must(t, b.Kill()) }() // a clean stop takes long
	box.Must(t, b.Start())
	began, problems := false, map[string]time.Time{}
	b.Eventually(6*time.Minute, "a snapshot on every member", func(ctx context.Context) error {
		o, err := b.Members[0].APIClient().Overview(ctx)
		for _, a := range o.Alerts {
			began = began || a.Code == "node_working"
			if began && (a.Severity != wire.Info || a.Code == wire.AlertNoStandby) && problems[a.Code].IsZero() {
				problems[a.Code] = time.Now()
			}
		}
		made, _ := filepath.Glob(setup.FoldersOf(filepath.Join(b.Dir, "m?")).Path("snapshots/local/*.bin"))
		if !began || len(made) < len(b.Members) {
			return errors.Join(err, fmt.Errorf("%d are there; progress was shown: %t", len(made), began))
		}
		return nil
	})
	for code, at := range problems {
		box.ErrorUnlessStalledAt(t, []stall.Period{stall.At(at)}, "the alert %s", code)
	}
}

// Spring 1.0 lacks pause_at_block. A package then replaces its file.
func TestAnOlderNodeosThatIsReplaced(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), drill.StandIn)
	b := box.New(t, built, drill.Options{Managers: 1})
	m, program := b.Members[0], filepath.Join(built, drill.StandIn)
	install := func() {
		box.Must(t, errors.Join(os.WriteFile(path+".new", []byte(kit.ReadFile(t, program)), 0o700), os.Rename(path+".new", path)))
	}
	install()
	box.EditConfig(t, m, map[string]string{regexp.QuoteMeta(program): path, `args = \[`: `args = ["--sim-version", "v1.0.5", `})
	b.Up()
	code, out := command(t, "upgrade", "v9.0.0", "--hard-fork", "--at-block", "9999", "--yes", "--home", m.Home)
	if code != 1 || !strings.Contains(out, "cannot stop at a block") {
		t.Errorf("a hard fork: exit code %d: %s", code, out)
	}
	warned := func(ctx context.Context) error {
		o, err := m.APIClient().Overview(ctx)
		if !slices.ContainsFunc(o.Alerts, func(a wire.Alert) bool { return a.Code == "program_replaced" }) {
			return errors.Join(err, fmt.Errorf("the alerts are %+v", o.Alerts))
		}
		return nil
	}
	if warned(t.Context()) == nil {
		t.Error("it warns of nothing")
	}
	install()
	b.Eventually(10*time.Second, "the warning", warned)
}
