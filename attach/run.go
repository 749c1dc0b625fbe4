package attach

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"roundtable/durable"
	"roundtable/node"
	"roundtable/node/running"
)

// State is what this member's manager knows of the cluster.
type State struct {
	Members int    // all of them
	Voter   bool   // this member votes
	Node    string // the state of this member's node
	Fit     string // a member that could produce now; "": none
	Ready   bool   // this member's could
	Reason  string // why not
	Round

	Finalizers map[string][]string // the public BLS keys of the other members, by member
}

// Cluster is this member's manager.
type Cluster interface {
	State(ctx context.Context) (State, error)
	Yield(ctx context.Context, reason string) (next string, err error) // when our next window begins, if that is known
	TakeOver(ctx context.Context) error
	HandOver(ctx context.Context) error // production, to another member
	Remove(ctx context.Context) error   // this member, from the cluster
}

// Steps does what a plan says, and undoes it.
type Steps struct {
	System  *System
	Cluster Cluster
	Say     func(format string, args ...any)
	Now     func() time.Time
}

// Limits of the steps.
const (
	poll      = 100 * time.Millisecond
	startTime = 2 * time.Minute  // for the manager to answer and to have its vote
	nodeTime  = 15 * time.Minute // for a node to be fit again
	endTime   = 15 * time.Minute // for a node to end after it was told to
)

// until looks again and again until look reports that nothing is missing.
func (s *Steps) until(ctx context.Context, limit time.Duration, what string, look func(context.Context) (missing string, err error)) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	t := time.NewTicker(poll)
	defer t.Stop()
	last := ""
	for {
		missing, err := look(ctx)
		if missing == "" && err == nil {
			return nil
		}
		var final *Problem
		if errors.As(err, &final) {
			return err
		}
		if err != nil && ctx.Err() == nil {
			missing = err.Error()
		}
		if missing != "" {
			last = missing
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w: %s", what, ctx.Err(), last)
		case <-t.C:
		}
	}
}

// Attach carries a plan out. make lays out the home, once, as the manager's user; complete reports that it is there.
func (s *Steps) Attach(ctx context.Context, p *Plan, make func() error) error {
	r := p.record
	if err := r.makeHome(); err != nil {
		return err
	}
	if err := r.write(Preparing); err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Join(r.Home, "config.toml")); errors.Is(err, fs.ErrNotExist) {
		if err := r.Manager.as(func() error { return p.lay(make) }); err != nil {
			return before(err)
		}
	}
	if err := s.serve(ctx, r, p.service); err != nil {
		return before(err)
	}
	if r.Founded || r.Produced {
		s.Say("the cluster leaves production to nodeos, pid %d, until it has ended", r.PID)
		if err := s.until(ctx, startTime, "the cluster gives no lease", func(ctx context.Context) (string, error) {
			_, err := s.Cluster.Yield(ctx, "roundtable attach on "+r.Member)
			return "", err
		}); err != nil {
			return before(err)
		}
	}
	if err := s.until(ctx, startTime, "the member's vote", s.votes); err != nil {
		return before(err)
	}
	if r.Produced {
		if err := s.await(ctx, p.round()); err != nil {
			return before(err)
		}
	}
	return s.replace(ctx, r)
}

// before is an error while the old node still runs.
func before(err error) error {
	return &Stopped{err, "nodeos runs as before, and produces if it did", "repeat the command to go on, or undo it: roundtable detach"}
}

// Stopped is a step that failed, with what is true now.
type Stopped struct {
	Err       error
	Now, Hint string
}

// Error has the reason and the state.
func (e *Stopped) Error() string { return e.Err.Error() + "\n" + e.Now }

// Unwrap is the reason.
func (e *Stopped) Unwrap() error { return e.Err }

// Template is the file in the home with the lines of the old config.ini.
const Template = "nodeos.ini"

// lay writes what is the old node's, then the home.
func (p *Plan) lay(make func() error) error {
	home := p.record.Home
	files := map[string]string{Template: p.Settings.Template, "keys": p.Settings.Keys, "logging.json": string(p.Logging)}
	for name, text := range files {
		if text == "" {
			continue
		}
		if err := durable.Write(filepath.Join(home, name), []byte(text)); err != nil {
			return err
		}
	}
	return make()
}

// serve starts the manager and waits until it answers.
func (s *Steps) serve(ctx context.Context, r *Record, files map[string]string) error {
	if _, err := s.Cluster.State(ctx); err == nil {
		return nil // an earlier run has started it
	}
	s.Say("starting the manager")
	if r.Manager.Start != "" {
		if err := s.System.shell(ctx, r.Manager.Start); err != nil {
			return err
		}
	} else {
		if err := s.System.install(ctx, files); err != nil {
			return err
		}
		if _, err := s.System.Run(ctx, "systemctl", "enable", "--now", "roundtable.service"); err != nil {
			return err
		}
	}
	return s.until(ctx, startTime, "the manager answers", func(ctx context.Context) (string, error) {
		_, err := s.Cluster.State(ctx)
		return "", err
	})
}

func (s *Steps) votes(ctx context.Context) (string, error) {
	now, err := s.Cluster.State(ctx)
	if err == nil && !now.Voter {
		return "it has none yet", nil
	}
	return "", err
}

// Resume goes on with an attach that was interrupted after it had begun to stop the old node.
func (s *Steps) Resume(ctx context.Context, r *Record) error {
	switch r.Step {
	case Stopping:
		return s.replace(ctx, r)
	case Taking:
		return s.takeOver(ctx, r)
	case Attached:
		return &Problem{r.Home + " has its node already: it is attached", "see: roundtable status; the way back: roundtable detach"}
	}
	return &Problem{r.Home + " is being detached", "finish that first: roundtable detach"}
}

// replace stops the old node; the manager's own starts as soon as that has ended. Then the cluster produces, if the old node did.
func (s *Steps) replace(ctx context.Context, r *Record) error {
	ctx = context.WithoutCancel(ctx) // half done is worse than either
	if err := r.write(Stopping); err != nil {
		return before(err)
	}
	began := s.Now()
	s.Say("stopping %s", r.Owner)
	missing, err := s.ended(r)(ctx)
	if err = errors.Join(err, r.setAside()); err == nil {
		err = s.System.stop(ctx, r, missing != "")
	}
	if err != nil {
		return s.giveBack(ctx, r, err)
	}
	if err := s.until(ctx, endTime, "the old node ends", s.ended(r)); err != nil {
		return s.giveBack(ctx, r, err)
	}
	s.Say("it has ended after %s", s.Now().Sub(began).Round(time.Millisecond))
	if err := s.until(ctx, nodeTime, "a node that can produce", func(ctx context.Context) (string, error) {
		now, err := s.Cluster.State(ctx)
		switch {
		case err != nil:
			return "", err
		case now.Node == "failed":
			return "", &Problem{"nodeos does not start under the manager: " + now.Reason, ""}
		case r.Produced && now.Fit == "", !r.Produced && !now.Ready:
			return "not yet: " + now.Reason, nil
		}
		return "", nil
	}); err != nil {
		return s.giveBack(ctx, r, err)
	}
	if !r.Produced {
		if r.Founded {
			s.Say("production stays with the node outside of the cluster that has it, until roundtable takeover")
		}
		return r.write(Attached)
	}
	return s.takeOver(ctx, r)
}

// takeOver ends the time in which the cluster signs nothing. From here on the old node may not come back without a yield.
func (s *Steps) takeOver(ctx context.Context, r *Record) error {
	if err := r.write(Taking); err != nil {
		return s.giveBack(ctx, r, err)
	}
	if err := s.until(ctx, startTime, "the cluster produces", func(ctx context.Context) (string, error) { return "", s.Cluster.TakeOver(ctx) }); err != nil {
		return &Stopped{err, "the old node is stopped and stays so, since the cluster may produce already", "see: roundtable status; then: roundtable takeover"}
	}
	s.Say("the cluster produces")
	return r.write(Attached)
}

// old reports whether a process is the old node.
func (r *Record) old(n *running.Node) bool {
	return n.PID == r.PID && n.DataDir == r.Data && !n.Managed
}

// restart starts the old node with its own configuration, unless it never stopped.
func (s *Steps) restart(ctx context.Context, r *Record) error {
	missing, err := s.ended(r)(ctx)
	if err = errors.Join(err, r.putBack()); err != nil {
		return err
	}
	return s.System.start(ctx, r, missing != "")
}

// ended reports whether the old node's process is gone.
func (s *Steps) ended(r *Record) func(context.Context) (string, error) {
	return func(context.Context) (string, error) {
		all, _, err := s.System.Proc.Find()
		for _, n := range all {
			if r.old(&n) {
				return fmt.Sprintf("pid %d still runs", n.PID), nil
			}
		}
		return "", err
	}
}

// giveBack starts the old node again after a step that failed. The cluster has granted no lease: it was not told to take over.
func (s *Steps) giveBack(ctx context.Context, r *Record, reason error) error {
	s.Say("that failed: the old node is started again")
	err := s.quit(ctx, r)
	if err == nil {
		err = errors.Join(s.restart(ctx, r), r.write(Preparing))
	}
	if err != nil {
		return &Stopped{errors.Join(reason, err), "the old node is stopped, and the cluster grants no lease: nobody produces", "start it with: roundtable detach"}
	}
	return &Stopped{reason, "the old node runs again with its old configuration, and the manager is stopped", "repeat the command to try again, or undo the rest: roundtable detach"}
}

// quit stops the manager with its node, for good.
func (s *Steps) quit(ctx context.Context, r *Record) error {
	if r.Manager.Start == "" {
		_, err := s.System.Run(ctx, "systemctl", "disable", "--now", "roundtable.service")
		return err
	}
	err := s.System.shell(ctx, r.Manager.Stop)
	if err != nil { // it may have been stopped before
		if missing, failed := s.gone(r)(ctx); missing != "" || failed != nil {
			return err
		}
	}
	return s.until(ctx, endTime, "the manager ends", s.gone(r))
}

// lockName is the file in a home that its manager has locked while it runs.
const lockName = "manager.lock"

// gone reports whether the manager and its node have ended.
func (s *Steps) gone(r *Record) func(context.Context) (string, error) {
	return func(context.Context) (string, error) {
		all, _, err := s.System.Proc.Find()
		if slices.ContainsFunc(all, func(n running.Node) bool { return n.DataDir == r.Data && n.Managed }) {
			return "its node still runs", nil
		}
		file := filepath.Join(r.Home, lockName)
		if _, serr := os.Stat(file); err != nil || serr != nil {
			return "", err
		}
		release, err := Lock(file)
		var held *Problem
		if errors.As(err, &held) {
			return "the manager still runs", nil
		} else if err == nil {
			release()
		}
		return "", err
	}
}

// Detach gives the node back as it was, and returns where the home is now. With keep the cluster goes on to produce, and the old node stays
// stopped. A run that was interrupted goes on.
func (s *Steps) Detach(ctx context.Context, r *Record, keep bool) (home string, err error) {
	switch r.Step {
	case Detached:
		return "", &Problem{r.Home + " was detached already", ""}
	case Kept, Returning:
		return s.giveOld(ctx, r)
	case Leaving:
		if _, err := s.Cluster.State(ctx); err != nil {
			return s.leave(ctx, r, keep)
		}
		fallthrough // it may have been told to produce since
	case Taking, Attached, Yielding:
		if keep || !r.Produced {
			break
		}
		now, err := s.Cluster.State(ctx)
		if err == nil {
			err = s.await(ctx, now.Round)
		}
		if err != nil {
			return "", &Stopped{err, "nothing was changed: the cluster produces as before", "the manager must run for this: roundtable status"}
		}
		if err := r.write(Yielding); err != nil {
			return "", err
		}
		s.Say("the cluster gives production away")
		next := ""
		if err := s.until(ctx, startTime, "the cluster gives production away", func(ctx context.Context) (_ string, err error) {
			next, err = s.Cluster.Yield(ctx, "roundtable detach on "+r.Member)
			return "", err
		}); err != nil {
			return "", &Stopped{err, "the old node stays stopped, since the cluster may still produce", "repeat the command; the manager must run for it: roundtable status"}
		}
		if next != "" {
			s.Say("our next window begins at %s", next)
		}
	}
	if keep && r.Step != Preparing {
		s.Say("another member takes production over")
		if err := s.until(ctx, startTime, "another member produces", func(ctx context.Context) (string, error) { return "", s.Cluster.HandOver(ctx) }); err != nil {
			return "", &Stopped{err, "nothing was changed: this member is in the cluster as before", "another member must be able to produce: roundtable status"}
		}
	}
	return s.leave(ctx, r, keep)
}

// Back describes the way back.
func (r *Record) Back(keep bool) string {
	switch {
	case r.Step == Preparing:
		return fmt.Sprintf("%s was not stopped and runs on. The manager is stopped, its home is kept under another name.", r.Owner)
	case r.Others:
		return fmt.Sprintf("%s starts with its old configuration and its key. If a cluster still signs for the same account, slots are signed twice: first run roundtable yield there.", r.Owner)
	case keep:
		return fmt.Sprintf("%s leaves the cluster, which goes on to produce. %s stays stopped.", r.Member, r.Owner)
	case r.Produced:
		return fmt.Sprintf("The cluster stops producing after our window. %s is stopped, %s starts with its old configuration and produces.", r.Member, r.Owner)
	}
	return fmt.Sprintf("%s leaves the cluster and is stopped. %s starts with its old configuration.", r.Member, r.Owner)
}

// leave takes the member out of the cluster, if others stay, and stops it.
func (s *Steps) leave(ctx context.Context, r *Record, keep bool) (string, error) {
	ctx = context.WithoutCancel(ctx)
	if now, err := s.Cluster.State(ctx); err == nil && now.Members > 1 {
		r.Others = true
		s.Say("%s leaves the cluster", r.Member)
		if err := s.Cluster.Remove(ctx); err != nil { // production does not wait for it
			s.Say("that failed (%v): on another member, run: roundtable members remove %s", err, r.Member)
		}
	}
	old := r.Step
	if old != Preparing {
		if err := r.write(Leaving); err != nil {
			return "", err
		}
	}
	s.Say("stopping the manager")
	if err := s.quit(ctx, r); err != nil {
		return "", err
	}
	if err := s.System.uninstall(ctx, r); err != nil {
		return "", err
	}
	switch {
	case old == Preparing: // the old node never stopped
		return s.moveHome(ctx, r, Detached)
	case keep:
		return s.moveHome(ctx, r, Kept)
	}
	return s.giveOld(ctx, r)
}

// giveOld starts the old node with its own configuration. The cluster does not sign.
func (s *Steps) giveOld(ctx context.Context, r *Record) (string, error) {
	if err := r.write(Returning); err != nil {
		return "", err
	}
	if err := os.Remove(filepath.Join(r.Data, node.LockName)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	s.Say("starting the old node")
	if err := s.restart(ctx, r); err != nil {
		return "", &Stopped{err, "the manager is stopped and the old configuration is back; the old node did not start, so nobody produces", "start it yourself, or repeat the command"}
	}
	return s.moveHome(ctx, r, Detached)
}

// moveHome keeps the home under another name, where no manager looks for it.
func (s *Steps) moveHome(ctx context.Context, r *Record, step Step) (string, error) {
	if err := r.write(step); err != nil {
		return "", err
	}
	if strings.Contains(filepath.Base(r.Home), moved) {
		return r.Home, nil
	}
	to := r.Home + moved + s.Now().UTC().Format("20060102-150405")
	if err := asOwner(filepath.Dir(r.Home), func() error { return os.Rename(r.Home, to) }); err != nil {
		return r.Home, err
	}
	if r.Home == standardHome && r.Manager.Start == "" {
		_, _ = s.System.Run(ctx, "systemd-tmpfiles", "--create", "roundtable.conf") // an empty one, for a new member
	}
	r.Home = to
	if step != Kept {
		return to, nil
	}
	err := r.setAside() // what keeps the old node stopped names the home
	if r.Owner.Unit != "" {
		err = errors.Join(err, s.System.forbid(ctx, r))
	}
	return to, err
}

// moved is in the name of a home that was detached.
const moved = ".detached-"
