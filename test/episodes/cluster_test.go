package episodes

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/clock"
	"roundtable/test/box"
)

// A cluster is a running sandbox, and what the operator knows about it. Its own methods are safe for concurrent use.
type cluster struct {
	*box.Box
	shape shape
	hosts []*host
	nodes []*host           // the hosts with a nodeos
	tags  map[string]string // of the versions, by kind
	story *log.Logger       // steps, commands and changes of the status, for whoever reads a failure

	excusedAlerts sync.Map // by code and start, so that each is counted once

	history *history // nil without that trait

	view      atomic.Pointer[wire.Overview] // the newest
	lastBlock atomic.Int64                  // Unix ms at which the rest of the chain last had our block as its head
	serial    atomic.Int64                  // makes each change of a configuration unique
	summary   string                        // of the last view; only for observe
	tally     atomic.Pointer[tally]         // of this episode

	// Only for the test's own goroutine:
	ready            time.Time // when the setup was done
	played           []steps   // the episodes, including this one
	messages         int       // that were sent before this episode
	weakened         bool      // by TestOKMeansThatAnyHostMayDie
	mayHaveDiverged  bool      // in this episode or an earlier one
	mayHaveDiscarded bool      // an overlay, in an earlier episode

	lostTime  atomic.Int64  // time.Duration: how far the log may have gone back in this episode
	bonuses   atomic.Uint64 // that were ordered
	forgotten uint64        // payments that only lost histories have counted

	mu         sync.Mutex
	complaints []string
	flaws      []*flaw // of all episodes
}

// within reports whether a condition comes true in time. Stalls of the machine do not count.
func (c *cluster) within(limit time.Duration, condition func() bool) bool {
	_, err := box.Await(context.Background(), c.T, limit, "a wait", func(context.Context) error {
		if !condition() {
			return os.ErrDeadlineExceeded
		}
		return nil
	})
	return err == nil
}

// complain records a fault of the product.
func (c *cluster) complain(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.story.Printf("COMPLAINT "+format, args...)
	c.complaints = append(c.complaints, fmt.Sprintf(format, args...))
}

// must fails the test for a fault of the harness. Unlike box.Must, any goroutine may call it.
func (c *cluster) must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Error(err)
	}
}

// every repeats a function until the test ends.
func (c *cluster) every(interval time.Duration, f func()) {
	for clock.Sleep(c.T.Context(), interval) == nil {
		f()
	}
}

// restartServices does what Restart=on-failure does in the systemd unit.
func (c *cluster) restartServices() {
	for _, h := range c.hosts {
		if h.mu.TryLock() {
			h.start()
			h.mu.Unlock()
		}
	}
}

// working returns the hosts without a fault, or all hosts if each has one.
func (c *cluster) working() []*host {
	if list := slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool { return h.faulty.Load() }); len(list) > 0 {
		return list
	}
	return c.hosts
}

// observe updates view and lastBlock.
func (c *cluster) observe() {
	var info struct {
		Producer string `json:"head_block_producer"`
	}
	if c.askChain("get_info", "", &info) == nil && (info.Producer == c.Producer || c.shape.has(noProducer)) {
		c.lastBlock.Store(time.Now().UnixMilli())
	}
	for _, h := range c.working() {
		if o, err := h.overview(); err == nil && (o.Index >= c.view.Load().Index || c.mayHaveLostHistory()) {
			c.view.Store(&o)
			for _, op := range o.Operations {
				c.tally.Load().addOperation(op)
			}
			for _, h := range c.hosts {
				if c.busy(h) {
					h.turns.Add(1)
				}
			}
			if summary := summarize(o); summary != c.summary {
				c.summary = summary
				c.story.Print("    ", summary)
			}
			return
		}
	}
}

// head returns the highest block that a member has.
func (c *cluster) head() (num uint32) {
	for _, m := range c.view.Load().Members {
		num = max(num, m.Head.Num)
	}
	return num
}

func summarize(o wire.Overview) string {
	words := []string{"leader=" + o.Leader}
	for _, m := range o.Members {
		words = append(words, fmt.Sprintf("%s=%s/%s%s", m.ID, m.Role, m.Node, map[bool]string{false: "/unfit"}[m.Fit]))
	}
	for _, op := range o.Operations {
		words = append(words, fmt.Sprintf("[%s %s %s %s]", op.Kind, op.ID, op.Step, strings.Join(assignees(op), ",")))
	}
	for _, a := range o.Alerts {
		words = append(words, a.Code)
	}
	return strings.Join(words, " ")
}

// assignees returns the members that have not finished their part of an operation's current step.
func assignees(op wire.Operation) (ids []string) {
	for _, part := range op.Steps[len(op.Steps)-1].Parts {
		if part.Ended == "" {
			ids = append(ids, part.Member)
		}
	}
	return ids
}

// askChain calls the chain API of the node outside the cluster.
func (c *cluster) askChain(call, body string, result any) error {
	answer, err := c.Rest().Client().Post(c.Rest().NodeHTTP()+"/v1/chain/"+call, "application/json", strings.NewReader(body))
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", call, answer.Status)
	}
	return json.NewDecoder(answer.Body).Decode(result)
}

// commandLimit is how long the operator waits for a command.
const commandLimit = 10 * time.Minute

// run runs a roundtable command on a host, or on any working one if h is nil. It presses Ctrl-C after the limit.
func (c *cluster) run(h *host, limit time.Duration, line string) (output string, ok bool) {
	if h == nil {
		working := c.working()
		h = working[rand.IntN(len(working))]
	}
	ctx, cancel := context.WithTimeout(c.T.Context(), limit)
	defer cancel()
	args := strings.Fields(line)
	if !slices.Contains(args, "--url") {
		args = append(args, "--home", h.Home)
	}
	cmd := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), args...)
	cmd.Env = append(os.Environ(), c.Environment()...)
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(os.Interrupt) }, 10*time.Second
	c.story.Printf("%s$ %s", h.ID, line)
	out, err := cmd.CombinedOutput()
	c.story.Printf("%s$ %s: %v\n\t%s", h.ID, line, cmd.ProcessState, strings.ReplaceAll(string(out), "\n", "\n\t"))
	c.history.notice(string(out))
	return string(out), err == nil
}
