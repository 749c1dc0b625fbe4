package relays

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
)

// stale is how old a head may be that the public sees: a node may be 3 s behind, and the others' heads are known a second late.
const stale = 6 * time.Second

// next is the newer version that drill.Options.Versions installs.
const next = "v1.2.3"

// TestRollingUnderLoad restarts, then upgrades all nodes while clients read from each member's public API. No read may fail or be stale.
func TestRollingUnderLoad(t *testing.T) {
	b := box.New(t, built, drill.Options{Versions: true})
	addrs, ports := map[string]string{}, []string{}
	for _, m := range b.Members {
		addrs[m.ID] = box.FreeAddress(t)
		ports = append(ports, fmt.Sprintf("%s = %q", m.ID, addrs[m.ID]))
	}
	b.Configure(nil, func(m *drill.Member) string {
		return fmt.Sprintf("[public_api]\nlisten = %q\nmembers = { %s }\n", addrs[m.ID], strings.Join(ports, ", "))
	})
	b.Up()
	for _, m := range b.Members {
		b.Eventually(20*time.Second, "the public API of "+m.ID+" opens", func(ctx context.Context) error {
			_, err := get(ctx, addrs[m.ID], "/v1/health")
			return err
		})
		for _, path := range []string{"/v1/producer/paused", "/v1/net/connections", "/v1/db_size/get"} {
			if text, err := get(t.Context(), addrs[m.ID], path); err == nil || !strings.Contains(err.Error(), "404") {
				t.Errorf("%s: %s, %v", path, text, err)
			}
		}
	}

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var reads atomic.Int64
	var clients sync.WaitGroup
	for id, addr := range addrs {
		clients.Go(func() {
			for ctx.Err() == nil && !t.Failed() {
				began := time.Now()
				if err := checkHead(ctx, addr); err != nil && ctx.Err() == nil {
					box.ErrorUnlessStalledAt(t, []stall.Period{box.Since(began.Add(-stale))}, "%s after %d reads: %v", id, reads.Load(), err)
				}
				reads.Add(1)
				time.Sleep(5 * time.Millisecond)
			}
		})
	}
	before := b.NodePIDs()
	b.RunOperation(box.Restart(wire.RestartRequest{Rolling: true}), time.Minute)
	if got := box.RestartedNodes(before, b.NodePIDs()); len(got) != len(b.Members) {
		t.Errorf("only %v were restarted", got)
	}
	b.RunOperation(box.Upgrade(wire.UpgradeRequest{Tag: next}), time.Minute)
	stop()
	clients.Wait()
	passed := 0.0
	for _, m := range b.Members {
		if err := b.Runs(t.Context(), m, next); err != nil {
			t.Error(err)
		}
		n, err := box.Metric(t.Context(), m, "roundtable_public_api_requests_total", `outcome="member"`)
		box.Must(t, err)
		passed += n
	}
	if passed == 0 {
		t.Error("no request was passed on to another member")
	}
	t.Logf("%d reads, %.0f of them answered by another member", reads.Load(), passed)
}

// checkHead reads the head, which must be recent.
func checkHead(ctx context.Context, addr string) error {
	text, err := get(ctx, addr, "/v1/chain/get_info")
	if err != nil {
		return err
	}
	var info struct {
		Time string `json:"head_block_time"`
	}
	if err := json.Unmarshal([]byte(text), &info); err != nil {
		return err
	}
	at, err := time.Parse("2006-01-02T15:04:05.000", info.Time)
	if err != nil {
		return err
	}
	if old := time.Since(at); old > stale {
		return fmt.Errorf("the head is %s old", old)
	}
	return nil
}

func get(ctx context.Context, addr, path string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return "", err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = errors.New(resp.Status + ": " + string(text))
	}
	return string(text), err
}
