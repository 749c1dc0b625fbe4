package observe

import (
	"bytes"
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// interval is the time between two checks in docs/reference/health.md.
const interval = 500 * time.Millisecond

// blocks are the examples for HAProxy in the documentation.
func blocks(t *testing.T) (all []string) {
	t.Helper()
	for _, b := range regexp.MustCompile("(?s)```haproxy\n(.*?)```").FindAllStringSubmatch(kit.ReadFile(t, "../../docs/reference/health.md"), -1) {
		all = append(all, b[1])
	}
	if len(all) != 2 {
		t.Fatalf("docs/reference/health.md has %d examples for HAProxy, not 2", len(all))
	}
	return all
}

// replace changes a text, which must have what is replaced.
func replace(t *testing.T, text string, pairs ...string) string {
	t.Helper()
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			t.Fatalf("docs/reference/health.md has no %q", pairs[i])
		}
		text = strings.ReplaceAll(text, pairs[i], pairs[i+1])
	}
	return text
}

// written is the documentation's configuration for a sandbox: only addresses and files are other ones. The usual styles of checks are added, each in a
// section of its own.
func written(t *testing.T, b *box.Box, agents map[string]string, secure bool, socket string) string {
	t.Helper()
	examples := blocks(t)
	check, agent := examples[0], examples[1]
	for i, m := range b.Members {
		name := fmt.Sprintf("server bp%d bp%d.example.org:9876", i+1, i+1)
		_, port, _ := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(m.API, "https://"), "http://"), ":")
		check = replace(t, check, name+" port 9080", "server "+m.ID+" "+m.P2P()+" port "+port)
		_, port, _ = strings.Cut(agents[m.ID], ":")
		agent = replace(t, agent, name, "server "+m.ID+" "+m.P2P()+" port "+port+" agent-port "+port)
	}
	agent = replace(t, agent, ":9878", box.FreeAddress(t), "check port 9081", "check", "agent-port 9081 ", "")
	if secure {
		check = replace(t, check, "/etc/haproxy/roundtable-ca.pem", b.Members[0].Files().CA)
	} else {
		check = replace(t, check, "    default-server check-ssl verify required ca-file /etc/haproxy/roundtable-ca.pem\n", "")
	}
	defaults, _, _ := strings.Cut(check, "listen ")
	section := strings.TrimPrefix(check, defaults)
	const style, expect = "option httpchk OPTIONS /health/holder\n", "    http-check expect status 200\n"
	return "global\n    stats socket " + socket + " level admin\n" + defaults +
		replace(t, section, ":9877", box.FreeAddress(t)) +
		replace(t, section, ":9877", box.FreeAddress(t), "listen signing", "listen options_alone", expect, "") +
		replace(t, section, ":9877", box.FreeAddress(t), "listen signing", "listen get", style, "option httpchk GET /health/holder\n", expect, "") +
		agent
}

// needHAProxy skips the test without haproxy, except in CI.
func needHAProxy(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("starts real processes")
	}
	if _, err := exec.LookPath("haproxy"); err != nil {
		if os.Getenv("CI") != "" {
			t.Fatal(err)
		}
		t.Skip("no haproxy here: apt-get install haproxy")
	}
}

// balancer is a running HAProxy, watched through its stats socket.
type balancer struct {
	socket string
	mu     sync.Mutex
	up     map[string][]string     // by section: the servers that are up
	double map[string]time.Time    // since when there are two of them
	worst  map[string]stall.Period // the longest such time, not counting stalls
	err    error
}

// haproxy starts it for a sandbox and watches it until the test ends.
func haproxy(t *testing.T, config, socket string) *balancer {
	t.Helper()
	file := filepath.Join(filepath.Dir(socket), "haproxy.cfg")
	kit.WriteFile(t, file, config)
	var said bytes.Buffer
	cmd := exec.CommandContext(t.Context(), "haproxy", "-db", "-f", file)
	cmd.Stdout, cmd.Stderr = &said, &said
	box.Must(t, cmd.Start())
	h := &balancer{socket: socket, double: map[string]time.Time{}, worst: map[string]stall.Period{}}
	ctx, stop := context.WithCancel(t.Context())
	watched := make(chan struct{})
	t.Cleanup(func() {
		stop()
		<-watched
		_ = cmd.Process.Kill()
		_ = cmd.Wait() // it was killed
		if t.Failed() {
			t.Logf("the configuration:\n%s\nHAProxy said:\n%s", config, said.String())
		}
	})
	go func() {
		defer close(watched)
		for ctx.Err() == nil {
			h.look()
			time.Sleep(20 * time.Millisecond)
		}
	}()
	return h
}

// look asks HAProxy who is up.
func (h *balancer) look() {
	up, err := h.stats()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.err = err; err != nil {
		return
	}
	h.up = up
	for section, servers := range up {
		since, was := h.double[section]
		switch {
		case len(servers) < 2:
			delete(h.double, section)
		case !was:
			h.double[section] = time.Now()
		case box.Ran(since) >= box.RanDuring(h.worst[section]):
			h.worst[section] = box.Since(since)
		}
	}
}

func (h *balancer) stats() (map[string][]string, error) {
	all, err := h.statuses()
	if err != nil {
		return nil, err
	}
	up := map[string][]string{}
	for section, servers := range all {
		up[section] = nil
		for server, status := range servers {
			if !strings.HasPrefix(status, "DOWN") { // "no check" would be up, too
				up[section] = append(up[section], server)
			}
		}
	}
	return up, nil
}

// statuses are HAProxy's words for each server, by section. "DRAIN" is one that is up and gets no new connections: its weight is 0.
func (h *balancer) statuses() (map[string]map[string]string, error) {
	conn, err := net.DialTimeout("unix", h.socket, time.Second)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return nil, err
	}
	if _, err := io.WriteString(conn, "show stat\n"); err != nil {
		return nil, err
	}
	rows, err := csv.NewReader(conn).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(rows) < 2 {
		return nil, errors.New("no statistics")
	}
	column := func(name string) int { return slices.Index(rows[0], name) }
	section, server, status, weight := column("# pxname"), column("svname"), column("status"), column("weight")
	all := map[string]map[string]string{}
	for _, row := range rows[1:] {
		if row[server] == "FRONTEND" || row[server] == "BACKEND" {
			continue
		}
		if all[row[section]] == nil {
			all[row[section]] = map[string]string{}
		}
		if row[weight] == "0" && strings.HasPrefix(row[status], "UP") {
			row[status] = "DRAIN"
		}
		all[row[section]][row[server]] = row[status]
	}
	return all, nil
}

// only waits until the holder, and nobody else, is up in every section, and returns how long that took.
func (h *balancer) only(t *testing.T, b *box.Box, since time.Time, not string) (holder string, took time.Duration) {
	t.Helper()
	b.Eventually(30*time.Second, "HAProxy and the cluster agree", func(ctx context.Context) error {
		o, err := b.Overview(ctx)
		if err != nil {
			return err
		}
		if holder = o.Holder(); holder == "" || holder == not {
			return fmt.Errorf("%q holds: %s", holder, o.Lease.Reason)
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.err != nil || len(h.up) != 4 {
			return fmt.Errorf("%d sections: %w", len(h.up), h.err)
		}
		for section, servers := range h.up {
			if !slices.Equal(servers, []string{holder}) {
				return fmt.Errorf("%s holds, and %s has %q up", holder, section, servers)
			}
		}
		return nil
	})
	return holder, box.Ran(since)
}

// TestHAProxy: through handoffs and kills of the holder, HAProxy has only the holder up, with its usual styles of checks and with the agent-check.
// ROUNDTABLE_FULL=1 makes 20 handoffs and 5 kills for each of the two kinds of clusters.
func TestHAProxy(t *testing.T) {
	t.Parallel()
	needHAProxy(t)
	handoffs, kills := 3, 1
	if os.Getenv("ROUNDTABLE_FULL") != "" {
		handoffs, kills = 20, 5
	}
	for name, secure := range map[string]bool{"plain": false, "TLS": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := box.New(t, built, drill.Options{Secure: secure})
			agents := map[string]string{}
			for _, m := range b.Members {
				agents[m.ID] = box.FreeAddress(t)
				box.EditConfig(t, m, map[string]string{`(?m)^\[manager\]$`: fmt.Sprintf("[manager]\nagent_check = %q", agents[m.ID])})
			}
			b.Up()
			socket := filepath.Join(b.Dir, "haproxy.sock")
			h := haproxy(t, written(t, b, agents, secure, socket), socket)
			holder, _ := h.only(t, b, time.Now(), "")
			h.mu.Lock()
			clear(h.worst) // every server begins as up
			h.mu.Unlock()

			var handed, killed []time.Duration
			for range handoffs {
				begun := time.Now()
				b.RunOperation(box.Handoff(wire.HandoffRequest{When: "now"}), 30*time.Second)
				next, took := h.only(t, b, begun, holder)
				holder, handed = next, append(handed, took)
			}
			for range kills {
				victim, begun := b.Get(holder), time.Now()
				box.Must(t, b.KillMember(t.Context(), victim))
				next, took := h.only(t, b, begun, victim.ID)
				killed = append(killed, took)
				box.Must(t, b.StartMember(victim))
				b.AwaitHealthy()
				if holder, _ = h.only(t, b, begun, ""); holder != next {
					t.Logf("%s holds again", holder)
				}
			}
			b.CheckSlots(true)
			h.mu.Lock()
			defer h.mu.Unlock()
			var longest time.Duration
			for section, worst := range h.worst {
				// A check begins up to an interval after the change, and takes a moment.
				box.ErrorIfSlow(t, worst, 2*interval, "the time with two servers up in "+section)
				longest = max(longest, box.RanDuring(worst))
			}
			slices.Sort(handed)
			slices.Sort(killed)
			t.Logf("%d handoffs: HAProxy follows after %v (median), %v (worst) from the request on; %d kills: %v, %v; two servers up at most for %v",
				handoffs, handed[len(handed)/2].Round(time.Millisecond), handed[len(handed)-1].Round(time.Millisecond), kills,
				killed[len(killed)/2].Round(time.Millisecond), killed[len(killed)-1].Round(time.Millisecond), longest)
		})
	}
}
