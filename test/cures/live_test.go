package cures

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// A liveRow changes keys of a running manager with set, and sees the effect of each.
type liveRow struct {
	section, keys string
	shape         drill.Options
	play          func(*cluster)
}

const repository = "backup.repositories.default"

var liveTable = map[string]liveRow{
	"the member": {"manager", "priority nofailover log_level own_settings stop_delay", pair, liveMember},
	"starts":     {"node", "start_timeout start_limit crash_budget crash_window", pair, liveStarts},
	"stops":      {"node", "stop_timeout stop_limit", pair, liveStops},
	"snapshots":  {"node", "snapshot_every snapshot_accept_downtime snapshot_keep", single, liveSnapshots},
	"watchdog":   {"node", "watchdog", pair, liveWatchdog},
	"the CPU":    {"node", "cpu", single, liveCPU},
	"downloads": {
		"upgrade", "auto_install source asset checksums binary token_file connection_retries keep", pair, liveDownloads,
	},
	"upgrades": {"upgrade", "folders hook hook_timeout step_timeout min_ready rollout", pair, liveUpgrades},
	"backups":  {"backup", "repository step_limit pre_hook post_hook hook_timeout volume_driver", pair, liveBackups},
	"finality": {"backup", "snapshot_timeout", pair, liveSnapshotTimeout},
	"restores": {"backup", "scratch trial_limit keep_old", pair, liveRestores},
	"a repository": {
		repository, "url env_file encryption_key_file recipients upload_limit download_limit read_only", pair,
		liveRepository,
	},
	"retention": {repository, "keep_last keep_daily keep_weekly keep_monthly keep_within keep_bytes", pair, liveRetention},
	"bootstrap": {"bootstrap", "backup snapshot latest archive sha256 script genesis", pair, liveBootstrap},
	"TLS":       {"tls", "hosts", drill.Options{Managers: 1, Secure: true}, liveHosts},
	"messages": {
		"notify", "on_event hook_timeout webhook_file format severity repeat history heartbeat_file heartbeat_interval",
		single, liveMessages,
	},
	"the public API": {
		"public_api", "paths members allow_origin allow_headers allow_credentials max_age max_body max_connections " +
			"timeout cache", pair, livePublicAPI,
	},
	"one-block files": {"reader", "one_blocks", withReader, aRelayer},
	"the reader": {
		"reader", "env_file auth chain_name max_streams",
		drill.Options{Managers: 1, Readers: 1, Secure: true}, liveReader,
	},
}

// liveElsewhere has the keys that tests of other packages change, as FILE:TEST.
var liveElsewhere = map[string]string{
	"reader.stop_block":       "reader/hold_test.go:TestTheNodeIsHeld",
	"reader.max_backlog":      "reader/hold_test.go:TestTheNodeIsHeld",
	"reader.max_replay":       "reader/hold_test.go:TestAGapIsFilledByAReplay",
	"reader.prune_one_blocks": "../manager/reading/child_test.go:TestTheChildFollowsTheClusterAndTheConfiguration",
	"backup.parallel":         "../backup/runner/repositories_test.go:TestParallelIsLive",
}

func (r liveRow) names() (names []string) {
	for key := range strings.FieldsSeq(r.keys) {
		names = append(names, r.section+"."+key)
	}
	return names
}

// The reference is generated from the tags of the keys, and is what users rely on.
func TestEveryLiveKeyHasARow(t *testing.T) {
	var live, listed []string
	var section string
	for line := range strings.Lines(kit.ReadFile(t, "../../docs/reference/config.md")) {
		if strings.HasPrefix(line, "#") {
			section = strings.Replace(strings.Trim(line, "# []\n"), "NAME", "default", 1)
		}
		isKey := strings.HasPrefix(line, "| `") && !strings.Contains(line, "table of sections")
		if isKey && (strings.Contains(line, "| live |") || section == repository) {
			live = append(live, section+"."+strings.Split(line, "`")[1])
		}
	}
	for _, r := range liveTable {
		listed = append(listed, r.names()...)
	}
	for key, test := range liveElsewhere {
		listed = append(listed, key)
		requireTest(t, test)
	}
	requireEachOnce(t, listed, live)
	t.Logf("%d keys are live", len(live))
}

func TestLiveKeys(t *testing.T) {
	t.Attr("ci", "cures")
	t.Parallel()
	for _, name := range kit.Sample(t, "rows", slices.Sorted(maps.Keys(liveTable))) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, liveTable[name].shape)
			liveTable[name].play(c)
			for _, key := range liveTable[name].names() {
				if !slices.Contains(c.changed, key) {
					t.Errorf("got no change of %s, want the row to test each of its keys", key)
				}
			}
		})
	}
}

// set is write on the operator's host. It returns once the running manager has read the file.
func (c *cluster) set(pairs ...string) {
	c.T.Helper()
	logged := len(kit.ReadFile(c.T, in(c.here, "manager.log")))
	c.write(c.here, pairs...)
	c.awaitOutput(fmt.Sprintf("tail -c +%d manager.log | grep configuration", logged), `"configuration changed"`)
	for pair := range slices.Chunk(pairs, 2) {
		c.changed = append(c.changed, pair[0])
	}
}

// takesAtLeast checks a delay. A busy machine can only add to it.
func (c *cluster) takesAtLeast(want time.Duration, what string, do func()) {
	c.T.Helper()
	began := time.Now()
	if do(); time.Since(began) < want {
		c.T.Errorf("%s: got %s, want at least %s", what, time.Since(began), want)
	}
}

// awaitDeadline waits for an operation whose step has about that long.
func (c *cluster) awaitDeadline(want time.Duration) {
	c.T.Helper()
	c.Eventually(patience, "a deadline in "+want.String(), func(ctx context.Context) error {
		o, err := c.api().Overview(ctx)
		for _, op := range o.Operations {
			if (time.Until(box.ParseTime(c.T, op.Deadline)) - want).Abs() < time.Minute {
				return nil
			}
		}
		return fmt.Errorf("got %+v and error %w", o.Operations, err)
	})
}
