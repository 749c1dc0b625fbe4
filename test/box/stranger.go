package box

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/chain/k1"
	"roundtable/drill"
	"roundtable/drill/standin"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// StartRogue starts a node outside the cluster until the test ends: it has the producer's key as KEY:, is connected to every member's node and
// signs every slot. program is simnodeos.
func StartRogue(t *testing.T, s *drill.Sandbox, program string) {
	t.Helper()
	runStranger(t, s, program, "rogue",
		"--genesis-json", filepath.Join(s.Dir, "genesis.json"), "--sim-schedule", s.Producer,
		"--sim-clock-offset", "300ms") // ahead of the lease holder, so that the others receive its blocks first
}

// OldNode is the node that produced for the account before the cluster existed.
type OldNode struct{ url, log, rest, producer string }

// StartOldNode starts it until the test ends. program is simnodeos or a real nodeos.
//
// It produces only once it follows the chain. A node whose first dial is refused, or whose peer drops it for a block of
// another fork, stays alone for the 30 s until nodeos dials again.
func StartOldNode(t *testing.T, s *drill.Sandbox, program string) *OldNode {
	t.Helper()
	kit.Await(t, time.Minute, "the rest of the chain listens", func() error {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", s.Rest().P2P())
		if err != nil {
			return err
		}
		return conn.Close()
	})
	args := append(s.OutsideArgs(t.TempDir()), "--pause-on-startup", "--plugin", "eosio::producer_api_plugin",
		"--p2p-peer-address", s.Rest().P2P(),
		"--production-pause-vote-timeout-ms", "0") // the first member has its finalizer key
	url, log := runStranger(t, s, program, "old", args...)
	old := &OldNode{url, log, filepath.Join(s.Dir, "rest", "node.log"), s.Producer}
	kit.Await(t, time.Minute, "the old node follows the chain", func() error {
		received, err := old.slots(log, "Received", `\S+`)
		if err != nil {
			return err
		}
		if len(received) == 0 || received[len(received)-1]+1 < drill.SlotNow() {
			return fmt.Errorf("it has received %d blocks, but not the newest", len(received))
		}
		return old.Resume(t.Context())
	})
	return old
}

// Pause stops its production.
func (o *OldNode) Pause(ctx context.Context) error { return o.order(ctx, "pause") }

// Resume lets it produce again.
func (o *OldNode) Resume(ctx context.Context) error { return o.order(ctx, "resume") }

func (o *OldNode) order(ctx context.Context, what string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, o.url+"/v1/producer/"+what, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusCreated {
		return fmt.Errorf("%s: %s", what, resp.Status)
	}
	return nil
}

// Signed reads the slots it signed for the account from its log, each once: without a gate, nodeos may build a slot's block several times.
func (o *OldNode) Signed() ([]uint64, error) { return o.slots(o.log, "Produced", o.producer) }

// Accepted reads from the log of the chain's other node which of these slots it received.
func (o *OldNode) Accepted() ([]uint64, error) { return o.slots(o.rest, "Received", o.producer) }

// slots returns the slots of the blocks in a log whose producer matches a pattern.
func (*OldNode) slots(log, verb, producer string) ([]uint64, error) {
	text, err := os.ReadFile(log)
	if err != nil {
		return nil, err
	}
	var list []uint64
	for _, line := range regexp.MustCompile(verb+` block .* @ (\S+) signed by `+producer+` `).FindAllSubmatch(text, -1) {
		at, err := time.Parse("2006-01-02T15:04:05.000", string(line[1]))
		if err != nil {
			return nil, err
		}
		list = append(list, uint64(chain.SlotAt(at.UnixMilli())))
	}
	slices.Sort(list)
	return slices.Compact(list), nil
}

// runStranger starts a node with the producer's key that is connected to every member's, and returns the URL of its API and the path of its log.
func runStranger(t *testing.T, s *drill.Sandbox, program, agent string, more ...string) (url, path string) {
	t.Helper()
	text := setup.Load(t, filepath.Join(s.Dir, "producer.key"))
	wif := strings.TrimSpace(text)
	key, err := k1.ParsePrivate(wif)
	if err != nil {
		t.Fatal(err)
	}
	web, err1 := drill.FreePort()
	p2p, err2 := drill.FreePort()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	addr := fmt.Sprintf("127.0.0.1:%d", web)
	args := append([]string{
		"--config-dir", dir, "--data-dir", filepath.Join(dir, "data"),
		"--plugin", "eosio::producer_plugin", "--plugin", "eosio::chain_api_plugin", "--plugin", "eosio::net_plugin", "--agent-name", agent,
		"--producer-name", s.Producer, "--signature-provider", key.Public().String() + "=KEY:" + wif,
		"--http-server-address", addr, "--p2p-listen-endpoint", fmt.Sprintf("127.0.0.1:%d", p2p),
	}, more...)
	for _, m := range s.Members {
		args = append(args, "--p2p-peer-address", m.P2P())
	}
	c := exec.CommandContext(t.Context(), program, args...) // killed when the test ends
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	c.Stdout, c.Stderr = log, log
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = c.Wait()
		log.Close()
		if t.Failed() {
			if text, err := os.ReadFile(log.Name()); err == nil {
				t.Logf("%s said:\n%s", agent, text[max(0, len(text)-3000):])
			}
		}
	})
	return "http://" + addr, log.Name()
}

// InjectLogLine connects to a member's node with a handshake that contains the text, and sends a message that makes the node print it.
func InjectLogLine(ctx context.Context, m *drill.Member, text string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c, err := new(net.Dialer).DialContext(ctx, "tcp", m.P2P())
	if err != nil {
		return err
	}
	defer c.Close()
	deadline, _ := ctx.Deadline()
	if err := c.SetDeadline(deadline); err != nil {
		return err
	}
	theirs, err := standin.ReadHandshake(c)
	if err != nil {
		return err
	}
	ours := theirs
	_, _ = rand.Read(ours.NodeID[:])
	ours.P2PAddress, ours.Agent, ours.OS = "forger-"+m.ID+text, "forger"+text, "linux"+text
	if err := standin.WriteHandshake(c, ours); err != nil {
		return err
	}
	const goAway = 2 // logged by nodeos with the peer's name and its reason
	body, err := json.Marshal(map[string]string{"reason": "forger" + text})
	if err != nil {
		return err
	}
	return standin.WriteMessage(c, goAway, json.RawMessage(body))
}
