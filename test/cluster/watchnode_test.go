package cluster

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// TestWatchANodeOfSomebodyElse watches a node that no manager runs, from its start to its end.
func TestWatchANodeOfSomebodyElse(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	t.Parallel()
	box.WatchStalls(t)
	dir := t.TempDir()
	web, listen := box.FreeAddress(t), box.FreeAddress(t)
	config := "http-server-address = " + web + "\np2p-listen-endpoint = " + box.FreeAddress(t) +
		"\nproducer-name = eosio\nplugin = eosio::producer_plugin\nplugin = eosio::chain_api_plugin\n"
	kit.WriteFile(t, filepath.Join(dir, "config.ini"), config)
	c := cli{t, t.TempDir()}
	line := "watch --node http://" + web
	if code, out, _ := c.run(line + " --once"); code != 2 || !strings.Contains(out, "nodeos does not answer") {
		t.Errorf("without a node: exit %d: %s", code, out)
	}

	node := exec.CommandContext(t.Context(), filepath.Join(built, "simnodeos"), "--config-dir", dir, "--data-dir", filepath.Join(dir, "data"), "-e")
	box.Must(t, node.Start())
	ended := make(chan error, 1)
	go func() { ended <- node.Wait() }()
	box.Eventually(t, time.Minute, "a node that is in order", func(context.Context) error {
		began := time.Now() // the command counts missed slots from its start
		code, out, _ := c.run(line + " --once")
		if !strings.Contains(out, "its producer_api_plugin is off") || !strings.Contains(out, "next window in") ||
			(code == 0) != strings.Contains(out, "ok: nothing is wrong") {
			return fmt.Errorf("exit %d: %s", code, out)
		}
		return box.CheckNoAlerts(t, out, func() []stall.Period { return []stall.Period{box.Since(began)} })
	})

	long := c.prepare(strings.Fields(line + " --listen " + listen)...)
	box.Must(t, long.Start())
	defer func() { _ = long.Process.Signal(os.Interrupt); _ = long.Wait() }()
	served := func(path, want string) {
		t.Helper()
		box.Eventually(t, time.Minute, path+" with "+want, func(ctx context.Context) error {
			status, body, err := box.HTTP(ctx, http.MethodGet, "http://"+listen+path)
			if !regexp.MustCompile(want).MatchString(body) {
				err = errors.Join(err, fmt.Errorf("%d: %s", status, body))
			}
			return err
		})
	}
	served("/metrics", `roundtable_slots_signed_total [1-9]\d`)
	served("/health", "ok")
	box.Must(t, node.Process.Signal(os.Interrupt))
	if err := <-ended; err != nil {
		t.Errorf("the node: %v", err)
	}
	served("/health", "node_silent")
	served("/metrics", "roundtable_node_up 0")
}
