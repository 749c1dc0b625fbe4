package test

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
	"roundtable/test/box"
	"roundtable/test/files"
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

// Spring 1.0 lacks pause_at_block. A package then replaces its file.
func TestAnOlderNodeosThatIsReplaced(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), drill.StandIn)
	b := box.New(t, built, drill.Options{Managers: 1})
	m, program := b.Members[0], filepath.Join(built, drill.StandIn)
	install := func() {
		box.Must(t, errors.Join(os.WriteFile(path+".new", []byte(files.Read(t, program)), 0o700), os.Rename(path+".new", path)))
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
