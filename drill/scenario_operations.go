package drill

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"roundtable/api/client"
	apiwire "roundtable/api/wire"
	"roundtable/fsm"
)

// perMemberTimeout limits a rolling operation's time per member, excluding the handoff and the wait for a gap between
// our windows.
const perMemberTimeout = 60 * time.Second

var errNoOperations = errors.New("drill: the baseline has no such operation")

// Begin starts an operation on a member and returns its ID.
func (s *Sandbox) Begin(ctx context.Context, via *Member, path, body string) (string, error) {
	var started apiwire.Started
	resp, err := via.APIClient().Do(ctx, http.MethodPost, path, []byte(body))
	if err == nil {
		err = resp.Decode(&started)
	}
	return started.Operation, err
}

// Operation fetches an operation from a member.
func (s *Sandbox) Operation(ctx context.Context, via *Member, id string) (apiwire.Operation, error) {
	return via.APIClient().Operation(ctx, id)
}

// starter requests an operation.
type starter func(context.Context, *client.Client) (apiwire.Started, error)

// operate starts an operation on a member and polls that member until the operation is done. It avoids Client.Wait
// because the member may be down for a while, and Wait polls too slowly to measure the duration.
func operate(ctx context.Context, m *Member, start starter) (o apiwire.Operation, err error) {
	c := m.APIClient()
	started, err := start(ctx, c)
	if err != nil {
		return o, fmt.Errorf("drill: request to %s: %w", m.ID, err)
	}
	err = Poll(ctx, 20*time.Millisecond, func(ctx context.Context) (err error) {
		o, err = c.Operation(ctx, started.Operation)
		switch {
		case err != nil:
			return err
		case o.Outcome == fsm.Done:
			return nil
		case o.Outcome != fsm.Running:
			return permanentError{fmt.Errorf("the %s is %s: %s", o.Kind, o.Outcome, o.Reason)}
		}
		return fmt.Errorf("the %s is running: %s", o.Kind, o.Message)
	})
	return o, err
}

// anyMember picks a random member, since any member accepts requests.
func (d *drill) anyMember() *Member { return d.Members[d.rand.IntN(len(d.Members))] }

// rollingOperation runs an operation on one node after another, and checks that each node was restarted.
func (d *drill) rollingOperation(ctx context.Context, what string, start starter) (Event, error) {
	return d.operation(ctx, what, time.Duration(len(d.Members))*perMemberTimeout,
		func(ctx context.Context, _ View, _ *Event) error {
			_, err := operate(ctx, d.anyMember(), start)
			return err
		}, func(_ View, m *Member, kept bool) error {
			if kept {
				return fmt.Errorf("the operation is done, but the node of %s was not restarted", m.ID)
			}
			return nil
		})
}

// operation runs do within a time limit, plus the time to wait for a gap between our windows. No manager may
// exit meanwhile. checkNode then checks each member's node; kept means that it was not restarted.
func (d *drill) operation(
	ctx context.Context, what string, limit time.Duration, do func(context.Context, View, *Event) error,
	checkNode func(v View, m *Member, kept bool) error,
) (Event, error) {
	e := Event{What: what}
	v, err := d.currentView(ctx)
	if err != nil {
		return e, err
	}
	if d.system != (roundtableSystem{}) {
		return e, errNoOperations
	}
	before, err := d.pids()
	if err != nil {
		return e, err
	}
	if d.hasGaps() {
		limit += 2 * d.roundTime()
	}
	ctx, cancel := context.WithTimeout(ctx, limit+d.extraTimeout())
	defer cancel()
	e.From = v.Holder
	e.At = time.Now()
	e.FirstSlot = slotAt(e.At)
	if err := do(ctx, v, &e); err != nil {
		return e, err
	}
	e.Took = time.Since(e.At)
	now, err := d.pids()
	if err != nil {
		return e, err
	}
	for i, m := range d.Members {
		if now[i].manager != before[i].manager {
			return e, fmt.Errorf("the manager of %s exited during the operation", m.ID)
		}
		if err := checkNode(v, m, now[i].node == before[i].node); err != nil {
			return e, err
		}
	}
	return e, nil
}

type pids struct{ manager, node int }

func (s *Sandbox) pids() ([]pids, error) {
	list := make([]pids, len(s.Members))
	for i, m := range s.Members {
		node, err := s.NodePID(m)
		if err != nil {
			return nil, err
		}
		list[i] = pids{m.PID(), node}
	}
	return list, nil
}

func (d *drill) restart(ctx context.Context) (Event, error) {
	return d.rollingOperation(ctx, "restart of all nodes", func(ctx context.Context, c *client.Client) (apiwire.Started, error) {
		return c.Restart(ctx, apiwire.RestartRequest{Rolling: true})
	})
}

// upgrade switches every node to the alternate version, in one operation.
func (d *drill) upgrade(ctx context.Context) (Event, error) {
	next, err := d.nextVersion(d.Members[0])
	if err != nil {
		return Event{What: "upgrade"}, err
	}
	e, err := d.rollingOperation(ctx, "upgrade to "+next.tag, func(ctx context.Context, c *client.Client) (apiwire.Started, error) {
		return c.Upgrade(ctx, apiwire.UpgradeRequest{Tag: next.tag})
	})
	if err != nil {
		return e, err
	}
	for _, m := range d.Members {
		if err := d.Runs(ctx, m, next.tag); err != nil {
			return e, fmt.Errorf("after the upgrade: %w", err)
		}
	}
	return e, nil
}
