package local_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/local"
	"roundtable/test/noderig"
)

// A request that arrives before the lease covers its slot must wait in the manager's gate [L4]. The tests of node/gate
// and the simulation configure their own gates, so they cannot show this. No extension comes here, and the test checks
// only a lower bound of the wait, which a busy machine cannot break.
func TestTheGateWaitsForAnExtension(t *testing.T) {
	t.Parallel()
	const (
		devKey   = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"
		election = time.Second
	)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	now := time.Date(2026, 11, 21, 0, 33, 2, 0, time.UTC)
	c := noderig.Config(t.TempDir(), "nodeos", "127.0.0.1:1", "127.0.0.1:2") // the node is never started or contacted
	check(os.WriteFile(c.Signer.KeyFile, []byte(devKey+"\n"), 0o600))
	key, err := k1.ParsePrivate(devKey)
	check(err)
	n, err := local.Open(t.Context(), c, nil, func() time.Time { return now }, slog.New(slog.DiscardHandler))
	check(err)
	defer n.Close()
	noderig.Deaf(n)
	n.Monitor = node.NewMonitor(node.MonitorConfig{}) // the gate asks it whether the chain has instant finality
	n.Supervisor = new(node.Supervisor)

	check(n.Gate.Listen())
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() { served <- n.Gate.Serve(ctx) }()
	defer func() {
		cancel()
		check(<-served)
	}()

	last := chain.SlotAt(now.UnixMilli())
	n.Gate.Permit(gate.Permit{Epoch: 1, First: last, Last: last})
	stdout, err := n.Gate.Open()
	check(err)
	defer stdout.Close()
	const prefix = "debug 2026-11-21T00:33:02.275 nodeos    producer_plugin.cpp:"
	for _, packet := range []string{
		prefix + "2086      start_block          ] Starting block #7 2026-11-21T00:33:02.500 producer bp, " +
			"deadline 2026-11-21T00:33:02.463", "\n",
		prefix + "2750      operator()           ] Produce block timer for 7 running at 2026-11-21T00:33:02.463", "\n",
	} {
		_, err := stdout.WriteString(packet)
		check(err)
	}

	conn, err := new(net.Dialer).DialContext(ctx, "unix", c.Socket())
	check(err)
	defer conn.Close()
	body := fmt.Sprintf(`["%x","%s"]`, [32]byte{3: 7}, key.Public())
	began := time.Now()
	_, err = fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: gate\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
	check(err)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	check(err)
	defer resp.Body.Close()
	waited := time.Since(began)
	answer, err := io.ReadAll(resp.Body)
	check(err)
	if wanted := n.Gate.Brief().Wanted; resp.StatusCode == http.StatusOK || wanted != last+1 || waited < election {
		t.Errorf("the request waited %v for slot %d, want at least %v for slot %d: %s %s",
			waited, wanted, election, last+1, resp.Status, answer)
	}
}
