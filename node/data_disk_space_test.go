package node

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/internal/durable"
)

// TestSpaces: the threshold follows the configuration, as in resource_monitor_plugin.
func TestSpaces(t *testing.T) {
	t.Parallel()
	dir := newDir(t, "ok")
	for _, c := range []struct {
		ini  string
		args []string
		want func(s Space) bool
	}{
		{"", nil, func(s Space) bool { return s.Least > 0 }},
		{"resource-monitor-space-threshold = 100", nil, func(s Space) bool { return s.Least == 0 && !s.Tight() }},
		{"resource-monitor-space-absolute-gb = 3", nil, func(s Space) bool { return s.Least == 3<<30 }},
		{"resource-monitor-space-absolute-gb = 3", []string{"--resource-monitor-space-absolute-gb=4000000"}, func(s Space) bool { return s.Tight() }},
		{"resource-monitor-space-absolute-gb = 3", []string{"--resource-monitor-space-absolute-gb", "5"}, func(s Space) bool { return s.Least == 5<<30 }},
		{"resource-monitor-not-shutdown-on-threshold-exceeded = true", nil,
			func(s Space) bool { return s.Least == minFreeBytes }},
		{"resource-monitor-not-shutdown-on-threshold-exceeded = No", nil,
			func(s Space) bool { return s.Least > minFreeBytes }},
		{"", []string{"--resource-monitor-not-shutdown-on-threshold-exceeded"},
			func(s Space) bool { return s.Least == minFreeBytes }},
	} {
		if err := durable.Write(dir+"/config/config.ini", []byte(c.ini+"\n")); err != nil {
			t.Fatal(err)
		}
		s := &Supervisor{cfg: Config{ConfigDir: dir + "/config", DataDir: dir + "/data"}, lastArgs: c.args}
		if all := s.Spaces(); len(all) != 1 || !c.want(all[0]) {
			t.Errorf("%q %q: %v", c.ini, c.args, all)
		} else if got := s.Reserved(dir); got != all[0].Least {
			t.Errorf("%q: %d bytes are reserved, not %d", c.ini, got, all[0].Least)
		}
	}
}

// TestSupervisorWaitsForRoom: an exit for a full disk does not use up the budget; the status gives the reason, and the node starts once there
// is space.
func TestSupervisorWaitsForRoom(t *testing.T) {
	r := newRig(t, "full", func(c *Config) { c.Budget = Budget{Exits: 2, Min: 10 * time.Millisecond, Max: 20 * time.Millisecond} })
	r.until("started four times", func(s Status) bool { return s.Starts >= 4 })
	st := r.until("waiting", isState(StateBackoff)) // the disk is not full according to the manager
	if !strings.Contains(st.Reason, "disk is full") || st.LastExit.Cause != CauseDiskFull || st.Hint == "" {
		t.Error(st)
	}
	ini := filepath.Join(r.dir, "config", "config.ini")
	text := must[[]byte](t)(os.ReadFile(ini))
	if err := os.WriteFile(ini, append(text, "\nresource-monitor-space-absolute-gb = 4000000\n"...), 0o600); err != nil {
		t.Fatal(err)
	}
	r.until("waiting for room", func(s Status) bool {
		return s.State == StateBackoff && strings.Contains(s.Reason, " free, and nodeos requires 3.8 PiB")
	})
	setMode(t, r.dir, "ok")
	if err := os.WriteFile(ini, text, 0o600); err != nil {
		t.Fatal(err)
	}
	r.until("up", isState(StateRunning))
}
