package drill

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"maps"
	mrand "math/rand/v2"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"roundtable/drill/stall"
	"roundtable/internal/clock"
)

const (
	composeUpTimeout   = 2 * time.Minute
	composeDownTimeout = time.Minute
	composeStopTimeout = time.Minute
	healthyTimeout     = time.Minute
	// long enough for the isolated member's lease to expire, and for the others to notice
	disconnectDuration = 8 * time.Second
)

type composeDrill struct {
	*drill
	compose *Compose
	report  Report
	printf  func(format string, args ...any)
}

// RunCompose starts the cluster of docker-compose.yml as a separate Compose project. It performs a handoff, docker
// kill, docker network disconnect and a restart of each container, checks the ledgers, chains and raft logs, and
// removes the project. Unless the drill passes, it returns an error and leaves the logs and ledgers in c.Dir.
func RunCompose(ctx context.Context, c Compose, w io.Writer) (r Report, err error) {
	startedAt := time.Now()
	d := &composeDrill{compose: &c, report: Report{Scenario: "compose", Fence: "gate", Nodeos: StandIn, Runs: 1}}
	d.printf = func(format string, args ...any) {
		fmt.Fprintf(w, "%5.1fs  %s\n", time.Since(startedAt).Seconds(), fmt.Sprintf(format, args...))
	}
	if c.File, err = filepath.Abs(c.File); err != nil {
		return r, fmt.Errorf("drill: %w", err)
	}
	c.Project = cmp.Or(c.Project, fmt.Sprintf("rtdrill-%d-%s", os.Getpid(), strings.ToLower(rand.Text()[:4])))
	keep := c.Dir != ""
	if keep {
		err = os.MkdirAll(c.Dir, 0o700)
	} else {
		c.Dir, err = os.MkdirTemp("", "roundtable-")
	}
	if err != nil {
		return r, fmt.Errorf("drill: %w", err)
	}
	if err := c.open(ctx); err != nil {
		if !keep {
			err = errors.Join(err, os.Remove(c.Dir))
		}
		return r, err
	}
	defer func() {
		clean, cancel := context.WithTimeout(context.WithoutCancel(ctx), composeDownTimeout)
		defer cancel()
		if err != nil {
			err = errors.Join(err, c.logs(clean))
		}
		err = errors.Join(err, c.down(clean))
		if err == nil && !keep {
			err = os.RemoveAll(c.Dir)
			return
		}
		fmt.Fprintf(w, "logs and ledgers are left in %s\n", c.Dir)
	}()
	machine, err := stall.Watch(c.Dir)
	if err != nil {
		return r, err
	}
	defer machine.Close()
	if err = d.run(ctx, machine); err == nil {
		d.report.recordStalls(d.stalls())
		err = d.report.conclude(w, "The Compose drill")
	} else if d.report.OK() {
		d.report.Failures = append(d.report.Failures, "aborted: "+err.Error())
	}
	return d.report, annotateOverload(err, machine, startedAt)
}

func (d *composeDrill) run(ctx context.Context, machine *stall.Monitor) error {
	d.printf("docker compose up: project %s, three managers, each with its node, one producer account on every slot", d.compose.Project)
	if err := d.begin(ctx); err != nil {
		return err
	}
	d.machine = machine
	v, err := d.currentView(ctx)
	if err != nil {
		return err
	}
	d.printf("the cluster is up; %s holds the lease, %s leads the raft group", v.Holder, v.Leader)
	first := slotAt(time.Now()) + 1

	planned := &limits{} // a planned operation may miss no slot
	steps := []composeStep{
		{"handoff", "POST /cluster/handoff, over TLS with a token", planned, d.handOver},
		{"kill", "docker kill the holder", holderLost, d.killContainer},
		{"disconnect", "docker network disconnect the holder", holderLost, d.disconnect},
	}
	for _, m := range d.Members {
		restart := func(ctx context.Context) (Event, error) { return d.restart(ctx, m) }
		steps = append(steps, composeStep{"restart", "compose restart " + m.ID, planned, restart})
	}
	steps = append(steps, composeStep{"move", "every container is recreated with a new address", nil, d.changeAddresses})
	for _, s := range steps {
		d.printf("%s", s.text)
		act := func(_ *drill, ctx context.Context) (Event, error) { return s.act(ctx) }
		e, err := d.runOnce(ctx, scenario{name: s.name, act: act, limits: s.limits, planned: true})
		if err != nil {
			return fmt.Errorf("%s: %w", s.text, err)
		}
		d.printf("  %s -> %s, settled after %.1f s", e.From, e.To, e.RecoveredAt.Sub(e.At).Seconds())
		limit := noLimit
		if s.limits != nil {
			limit = s.limits.limitFor(d.opts)
		}
		d.report.addEvent(e, limit)
	}
	return d.finish(ctx, first)
}

// composeStep is one fault or operation on the containers.
type composeStep struct {
	name, text string
	limits     *limits // nil if it may miss any number of slots
	act        func(context.Context) (Event, error)
}

// begin starts the containers and waits until the cluster is producing.
func (d *composeDrill) begin(ctx context.Context) error {
	up, cancel := context.WithTimeout(ctx, composeUpTimeout)
	defer cancel()
	if err := d.compose.up(up); err != nil {
		return err
	}
	client, err := d.compose.client(up)
	if err != nil {
		return err
	}
	s := &Sandbox{Dir: d.compose.Dir, Producer: "bp", opts: Options{Managers: len(services), Nodeos: StandIn}, system: roundtableSystem{}, http: client}
	for _, id := range services {
		m := &Member{ID: id, Home: filepath.Join(d.compose.Dir, id), remote: true, client: client}
		if err := os.MkdirAll(m.Home, 0o700); err != nil {
			return fmt.Errorf("drill: %w", err)
		}
		s.Members = append(s.Members, m)
	}
	d.drill = &drill{Sandbox: s, rand: mrand.New(mrand.NewPCG(uint64(time.Now().UnixNano()), 0))}
	for _, m := range s.Members {
		if err := d.locate(up, m); err != nil {
			return err
		}
	}
	return d.settle(up)
}

// locate looks up the current address of a member's API.
func (d *composeDrill) locate(ctx context.Context, m *Member) error {
	url, err := d.compose.url(ctx, m.ID)
	if err == nil {
		m.API = url
	}
	return err
}

// handOver sends a handoff request to a random member.
func (d *composeDrill) handOver(ctx context.Context) (Event, error) { return d.handoff(ctx) }

// killContainer kills the holder's container and starts it again when another member has taken over.
func (d *composeDrill) killContainer(ctx context.Context) (Event, error) {
	m, err := d.holder(ctx)
	if err != nil {
		return Event{}, err
	}
	e, err := d.awaitFailover(ctx, "docker kill", m, func() error {
		_, err := d.compose.docker(ctx, "kill", d.compose.containers[m.ID])
		return err
	})
	if err != nil {
		return e, err
	}
	d.printf("  %s is dead, %s is the holder; docker start %s", e.From, e.To, m.ID)
	if _, err := d.compose.docker(ctx, "start", d.compose.containers[m.ID]); err != nil {
		return e, err
	}
	return e, d.awaitHealthy(ctx, m)
}

// disconnect takes the holder's container off the network for a while.
func (d *composeDrill) disconnect(ctx context.Context) (Event, error) {
	m, err := d.holder(ctx)
	if err != nil {
		return Event{}, err
	}
	var heal func(context.Context) error
	e, err := d.awaitFailover(ctx, "docker network disconnect", m, func() (err error) {
		heal, err = d.compose.cut(ctx, m.ID)
		return err
	})
	if err == nil {
		d.printf("  %s is cut off, %s is the holder; docker network connect in %s", e.From, e.To, disconnectDuration)
		err = clock.Sleep(ctx, disconnectDuration)
	}
	if heal != nil { // even after an error: the checker must be able to reach the member
		err = errors.Join(err, heal(context.WithoutCancel(ctx)))
	}
	e.HealedAt = time.Now()
	if err != nil {
		return e, err
	}
	return e, d.awaitHealthy(ctx, m)
}

// restart restarts a container as an operator would, with SIGTERM, so that a holder hands off first.
func (d *composeDrill) restart(ctx context.Context, m *Member) (Event, error) {
	v, err := d.currentView(ctx)
	if err != nil {
		return Event{}, err
	}
	e := Event{What: "restart of " + m.ID, From: v.Holder, At: time.Now()}
	e.FirstSlot = slotAt(e.At)
	stop, cancel := context.WithTimeout(ctx, composeStopTimeout)
	defer cancel()
	if _, err := d.compose.command(stop, "restart", m.ID); err != nil {
		return e, err
	}
	e.Took = time.Since(e.At)
	return e, d.awaitHealthy(ctx, m)
}

// changeAddresses recreates all containers in an order that gives each a new address. The members must find each other
// again by name, including the founder, which has no join address.
func (d *composeDrill) changeAddresses(ctx context.Context) (Event, error) {
	v, err := d.currentView(ctx)
	if err != nil {
		return Event{}, err
	}
	before := map[string]netip.Addr{}
	for _, m := range d.Members {
		if before[m.ID], err = d.compose.address(ctx, m.ID); err != nil {
			return Event{}, err
		}
	}
	order := slices.SortedFunc(maps.Keys(before), func(a, b string) int { return before[a].Compare(before[b]) })
	order = append(order[1:], order[0])
	e := Event{What: "move", From: v.Holder, At: time.Now()}
	e.FirstSlot = slotAt(e.At)
	up, cancel := context.WithTimeout(ctx, composeUpTimeout)
	defer cancel()
	if err := d.compose.recreate(up, order); err != nil {
		return e, err
	}
	for _, m := range d.Members {
		if err := d.awaitHealthy(ctx, m); err != nil {
			return e, err
		}
		now, err := d.compose.address(ctx, m.ID)
		if err != nil {
			return e, err
		}
		d.printf("  %s is now at %s (was %s)", m.ID, now, before[m.ID])
		if now == before[m.ID] {
			return e, fmt.Errorf("drill: %s has the same address as before, so the move was not tested", m.ID)
		}
	}
	e.Took = time.Since(e.At)
	return e, nil
}

// awaitHealthy waits until the health check of a member's container succeeds.
func (d *composeDrill) awaitHealthy(ctx context.Context, m *Member) error {
	ctx, cancel := context.WithTimeout(ctx, healthyTimeout)
	defer cancel()
	return Poll(ctx, 200*time.Millisecond, func(ctx context.Context) error {
		return errors.Join(d.locate(ctx, m), d.compose.healthy(ctx, m.ID))
	})
}

// finish stops the containers gracefully and runs the checker on their files.
func (d *composeDrill) finish(ctx context.Context, first uint64) error {
	last := slotAt(time.Now()) - 1
	d.printf("all steps are done; reading the chains, stopping the containers, reading ledgers and raft logs")
	if err := clock.Sleep(ctx, time.Second); err != nil { // the last slots' blocks must have reached every node
		return err
	}
	e := evidence{first: first, last: last, hasRaftLogs: true}
	var chainErr error
	for _, m := range d.Members {
		chain, err := d.compose.chain(ctx, m.ID)
		chainErr = errors.Join(chainErr, err)
		e.chains = append(e.chains, chain)
		if len(chain) > len(e.chain) {
			e.chain = chain
		}
	}
	e.shutdownAt = time.Now()
	stop, cancel := context.WithTimeout(ctx, composeStopTimeout)
	defer cancel()
	if _, err := d.compose.command(stop, "stop"); err != nil {
		return err
	}
	for _, m := range d.Members {
		if err := d.compose.collect(ctx, m.ID, m.Home); err != nil {
			return err
		}
		v, err := d.compose.inspect(ctx, m.ID)
		if err != nil {
			return err
		}
		if v.RestartCount > 0 {
			d.report.Failures = append(d.report.Failures,
				fmt.Sprintf("the manager of %s exited unexpectedly and was restarted %d times", m.ID, v.RestartCount))
		}
	}
	return d.count(&d.report, e, chainErr)
}

func portNumber(s string) int {
	n, _ := strconv.Atoi(s) // Docker prints a valid number
	return n
}
