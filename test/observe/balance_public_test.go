package observe

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
)

// TestPublic: with the agent-check for the public API, HAProxy drains a member before its node stops, and has it back afterwards. Half of the sections
// ask as for antelope-api-healthcheck, which knows up and down only.
func TestPublic(t *testing.T) {
	t.Parallel()
	needHAProxy(t)
	b := box.New(t, built, drill.Options{})
	socket := filepath.Join(b.Dir, "haproxy.sock")
	config := "global\n    stats socket " + socket + " level admin\ndefaults\n    mode http\n    timeout connect 2s\n    timeout client 30s\n    timeout server 30s\n"
	haproxys := "listen haproxy\n    bind " + box.FreeAddress(t) + "\n    default-server check inter 200ms agent-check agent-inter 500ms\n"
	others := "listen others\n    bind " + box.FreeAddress(t) + "\n    default-server check inter 200ms agent-check agent-inter 500ms agent-send \"v1|http://10.0.0.1:8888|10\\n\"\n"
	public := map[string]string{}
	for _, m := range b.Members {
		agent := box.FreeAddress(t)
		public[m.ID] = box.FreeAddress(t)
		box.EditConfig(t, m, map[string]string{`(?m)^\[manager\]$`: fmt.Sprintf("[manager]\nagent_check = %q\nagent_check_role = \"public\"\nstop_delay = \"2s\"", agent)})
		_, port, _ := strings.Cut(agent, ":")
		line := fmt.Sprintf("    server %s %s agent-port %s\n", m.ID, public[m.ID], port)
		haproxys, others = haproxys+line, others+line
	}
	b.Configure(nil, func(m *drill.Member) string { return fmt.Sprintf("[public_api]\nlisten = %q\n", public[m.ID]) })
	b.Up()
	h := haproxy(t, config+haproxys+others, socket)
	allUp := func(context.Context) error {
		all, err := h.statuses()
		if err != nil {
			return err
		}
		for section, servers := range all {
			for server, status := range servers {
				if !strings.HasPrefix(status, "UP") {
					return fmt.Errorf("%s has %s as %s", section, server, status)
				}
			}
		}
		return nil
	}
	b.Eventually(30*time.Second, "HAProxy has every member up", allUp)

	drained := map[string]bool{}   // section and server
	left := map[string]time.Time{} // when each server was first seen in another state than UP
	ctx, stop := context.WithCancel(t.Context())
	looked := make(chan struct{})
	go func() {
		defer close(looked)
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			all, _ := h.statuses() // the next look may succeed
			for section, servers := range all {
				for server, status := range servers {
					if !strings.HasPrefix(status, "UP") && left[server].IsZero() {
						left[server] = time.Now()
					}
					if strings.HasPrefix(status, "DRAIN") {
						drained[section+" "+server] = true
					}
				}
			}
		}
	}()
	began := time.Now()
	b.RunOperation(box.Restart(wire.RestartRequest{Rolling: true}), time.Minute)
	b.Eventually(30*time.Second, "HAProxy has every member up again", allUp)
	stop()
	<-looked
	for _, m := range b.Members {
		if !drained["haproxy "+m.ID] {
			stopped := box.Since(began)
			if at, ok := left[m.ID]; ok {
				stopped = stall.Period{From: at.Add(-2 * time.Second), To: at} // with the stop_delay
			}
			box.ErrorUnlessStalledAt(t, []stall.Period{stopped}, "%s was not drained before its node stopped: %v", m.ID, drained)
		}
		if drained["others "+m.ID] {
			t.Errorf("%s was drained in the section that knows only up and down", m.ID)
		}
	}
}
