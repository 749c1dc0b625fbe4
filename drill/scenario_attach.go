package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	apiwire "roundtable/api/wire"
)

// attachTimeout bounds the attach and detach commands, not counting the rounds that they spend waiting for a gap
// between our windows.
const attachTimeout = 3 * time.Minute

// withOutside sets up the "attach" scenario: two members, and an operator-run node that produces for our account.
func withOutside(o *Options) {
	o.Managers = 2
	o.Secure = true
	o.Outside = true
	o.Producers = max(o.Producers, 3)
}

// yieldToOutsideNode makes the cluster leave production to the operator's node. It is called once that node is
// producing, before it is attached.
func (s *Sandbox) yieldToOutsideNode(ctx context.Context) error {
	if s.outside == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	m := s.Members[0]
	return Poll(ctx, 200*time.Millisecond, func(ctx context.Context) error {
		if _, err := s.overviewOf(ctx, m); err != nil {
			return err
		}
		const reason = "the drill begins with a node outside of the cluster"
		_, err := m.APIClient().Yield(ctx, apiwire.YieldRequest{Reason: reason})
		return err
	})
}

// attach makes the operator's node a member, performs a handoff, and detaches the node again, using an operator's
// commands.
func (d *drill) attach(ctx context.Context) (Event, error) {
	o := d.outside
	e := Event{What: "attach, handoff and detach", From: outsideNodeName, At: time.Now()}
	e.FirstSlot = slotAt(e.At)
	join, err := d.invite(ctx, o.ID)
	if err != nil {
		return e, err
	}
	if err := d.runLogged(ctx, "attach", join, "attach", "--pid", strconv.Itoa(o.pid("nodeos")),
		"--start-command", filepath.Join(o.dir, startNode), "--stop-command", filepath.Join(o.dir, stopNode),
		"--manager-start", filepath.Join(o.dir, startManager), "--manager-stop", filepath.Join(o.dir, stopManager),
		"--home", o.Home, "--join", "-", "--advertise", "127.0.0.1",
		"--api", o.apiBind(), "--raft", o.raftBind(), "--gossip", o.gossipBind(), "--yes"); err != nil {
		return e, err
	}
	d.Members = append(d.Members, o.Member)
	defer func() { d.Members = slices.DeleteFunc(d.Members, func(m *Member) bool { return m == o.Member }) }()
	if err := d.settle(ctx); err != nil {
		return e, fmt.Errorf("after the attach: %w", err)
	}
	if err := d.sleepRandom(ctx, d.roundTime()); err != nil {
		return e, err
	}
	v, err := d.currentView(ctx)
	if err != nil {
		return e, err
	}
	via := d.anyMember()
	to, err := d.otherMember(v.Holder)
	if err != nil {
		return e, err
	}
	if err := d.Handoff(ctx, via, to.ID); err != nil {
		return e, fmt.Errorf("handoff: %w", err)
	}
	if err := d.waitForWindowEnd(ctx, time.Now()); err != nil {
		return e, err
	}
	if err := d.sleepRandom(ctx, d.roundTime()); err != nil {
		return e, err
	}
	if err := d.runLogged(ctx, "detach", "", "detach", "--home", o.Home, "--yes"); err != nil {
		return e, err
	}
	e.Took = time.Since(e.At)
	now, err := os.ReadFile(filepath.Join(o.dir, "config", "config.ini"))
	if err != nil {
		return e, fmt.Errorf("drill: %w", err)
	}
	if !bytes.Equal(now, o.originalConfig) {
		return e, errors.New("the detach did not restore the node's config.ini")
	}
	return e, nil
}

// invite returns a join string. It runs the command on a member's own machine, so the new member becomes a voter
// immediately.
func (d *drill) invite(ctx context.Context, id string) (string, error) {
	out, err := d.roundtable(ctx, "", "members", "add", id, "--home", d.Members[0].Home, "--output", "json").Output()
	if err != nil {
		return "", fmt.Errorf("drill: members add: %w", withStderr(err))
	}
	var invited apiwire.Invited
	if json.Unmarshal(out, &invited) != nil || invited.Join == "" {
		return "", errors.New("drill: members add printed no join string")
	}
	return invited.Join, nil
}

// roundtable builds a roundtable command. It drops the drill's ROUNDTABLE_ variables, which could point at another
// cluster.
func (d *drill) roundtable(ctx context.Context, input string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, d.opts.Roundtable, args...)
	c.Stdin = strings.NewReader(input)
	c.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROUNDTABLE_") })
	return c
}

// runLogged runs a roundtable command and saves its output in the sandbox's folder. An error includes the last lines.
func (d *drill) runLogged(ctx context.Context, name, input string, args ...string) error {
	ctx, cancel := context.WithTimeout(ctx, attachTimeout+3*d.roundTime())
	defer cancel()
	file := filepath.Join(d.Dir, name+".log")
	log, err := os.Create(file)
	if err != nil {
		return fmt.Errorf("drill: %w", err)
	}
	defer log.Close()
	c := d.roundtable(ctx, input, args...)
	c.Stdout = log
	c.Stderr = log
	if err := c.Run(); err != nil {
		output, _ := os.ReadFile(file)
		lines := strings.Split(strings.TrimSpace(string(output)), "\n")
		return fmt.Errorf("drill: %s: %w: %s (see %s)", name, err, strings.Join(lines[max(0, len(lines)-3):], " / "), file)
	}
	return nil
}

// withStderr appends a command's stderr to its error.
func withStderr(err error) error {
	if exitErr, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("%w: %s", err, bytes.TrimSpace(exitErr.Stderr))
	}
	return err
}
