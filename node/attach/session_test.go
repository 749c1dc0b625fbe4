package attach

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"

	"roundtable/chain"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
)

// fault is injected into a command at one of its steps, counted from 1. Each call that changes something is two steps,
// one before and one after its effect. Each message and each new Step in the record is one.
type fault struct {
	Kind string // kill, hangup, error: the call fails, misread: a query fails (At counts queries), or one of meddlings
	At   int
}

// session is one process of attach or detach: its System, host and Cluster.
type session struct {
	*world
	fault
	hangUp   context.CancelFunc
	steps    int
	queries  int
	step     Step
	dead     bool
	messages []string
	record   *Record
}

var errInjected = errors.New("failed on purpose")

// countStep counts a step. The world is locked.
func (s *session) countStep() error {
	if s.steps++; s.steps != s.At || s.dead || s.Kind == "misread" {
		return nil
	}
	s.logf("*** %s", s.Kind)
	switch s.Kind {
	case "kill":
		if s.dead = true; s.reserved == s {
			s.reserved = nil
		}
	case "hangup":
		s.hangUp()
	case "error":
		s.markMeddling()
		return errInjected
	default:
		s.meddle(s.Kind)
	}
	return nil
}

// answer is the result of a command that only reads.
func (s *session) answer(line string) (output string, err error) {
	s.locked(func() {
		s.queries++
		switch {
		case s.Kind == "misread" && s.queries == s.At:
			s.logf("*** misread: %s", line)
			s.markMeddling()
			err = errInjected
		case s.uninstalled && s.Unit:
			output = "LoadState=not-found\n"
		case s.uninstalled:
			err = exitError(127)
		default:
			output = "LoadState=loaded\nExecStart={ argv[]=/usr/bin/nodeos " + s.OneStart + " }\n"
		}
	})
	return output, err
}

// locked runs a function on the world, unless the process has been killed: then its goroutine ends.
func (s *session) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dead {
		runtime.Goexit()
	}
	f()
}

// change is locked for a call that has an effect.
func (s *session) change(ctx context.Context, name string, f func() error) (err error) {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	s.locked(func() { err = s.countStep() })
	s.locked(func() {
		if err == nil {
			err = f()
			s.logf("%s: %v", name, err)
			err = errors.Join(err, s.countStep())
		}
	})
	return err
}

func (s *session) now() time.Time {
	s.locked(func() {})
	return time.Now()
}

func (s *session) say(format string, args ...any) {
	s.locked(func() {
		s.messages = append(s.messages, fmt.Sprintf(format, args...))
		s.logf("> "+format, args...)
		_ = s.countStep()
	})
	s.locked(func() {})
}

// sleep is a wait within a command, which outlives a process that is killed. It reports whether the command survives.
func (s *session) sleep(ctx context.Context, d time.Duration) (lives bool) {
	over := time.After(d)
	select {
	case <-ctx.Done():
		if s.do(func() { lives = s.dead }); !lives {
			return false
		}
	case <-over:
		return true
	case <-s.t.Context().Done():
		return false
	}
	select {
	case <-over:
		return true
	case <-s.t.Context().Done():
		return false
	}
}

const forever = 1000 * time.Hour

func (s *session) run(ctx context.Context, program string, args ...string) (string, error) {
	line := strings.TrimPrefix(program+" "+strings.Join(args, " "), "/bin/sh -c ")
	inFolder := strings.HasPrefix(strings.ReplaceAll(line, "'", ""), "cd "+s.dir+" ")
	if _, rest, found := strings.Cut(line, "; "); found {
		line = rest
	}
	switch strings.TrimSuffix(line, " "+s.OneStart) {
	case "old stop", "systemctl stop nodeos.service":
		return "", s.stopCommand(ctx)
	case "old start", "systemctl start nodeos.service":
		return "", s.startCommand(ctx, inFolder || s.Unit || s.record.Dir == "")
	case "manager start", "systemctl enable --now roundtable.service":
		err := s.change(ctx, line, func() error {
			if s.invited && !s.member {
				s.votesFrom = time.Now().Add(time.Second)
			}
			if s.member = s.member || s.invited; !s.managerRunning() {
				s.invited = false
				s.managerUp = time.Now().Add(time.Second)
			}
			return nil
		})
		if s.Manager == "foreground" {
			s.sleep(ctx, forever)
		}
		return "", err
	case "manager stop", "systemctl disable --now roundtable.service":
		err := s.change(ctx, line, func() error {
			if s.managerRunning() && s.managerEnd.IsZero() {
				s.managerEnd = time.Now().Add(1500 * time.Millisecond)
			}
			return nil
		})
		if s.Manager == "hangs" {
			s.sleep(ctx, forever)
		}
		return "", err
	}
	if strings.HasPrefix(line, "systemctl show") || strings.HasPrefix(line, "command -v") {
		return s.answer(line)
	}
	return "", s.change(ctx, line, func() error { return nil })
}

func (s *session) stopCommand(ctx context.Context) (result error) {
	kind, takes := "", 500*time.Millisecond
	s.do(func() {
		if kind = s.Stop; s.Unit && s.old() == nil { // systemd runs no ExecStop for an inactive unit
			kind = ""
		}
	})
	switch kind {
	case "does nothing":
		return nil
	case "hangs first":
		s.sleep(ctx, forever)
		return ctx.Err()
	case "gives up":
		takes = 50 * time.Second
	}
	var old *fakeProcess
	if err := s.change(ctx, "stop", func() error {
		old = s.old()
		s.wanted = s.wanted && !s.Unit // a script knows nothing of the supervisor
		s.terminate(old, takes)
		s.dirty = s.dirty || kind == "kills" && old != nil && old.data == s.data
		return nil
	}); err != nil {
		return err
	}
	left := func(is func(*fakeProcess) bool) (found bool) {
		s.do(func() { found = s.find(is) != nil })
		return found
	}
	switch kind {
	case "gives up", "fails afterwards":
		s.sleep(ctx, 3*time.Second)
		return errors.New("exit status 1")
	case "hangs afterwards":
		s.sleep(ctx, forever)
	case "waits by name":
		for s.sleep(ctx, time.Second) && left(func(*fakeProcess) bool { return true }) {
		}
	case "kills by name":
		if s.sleep(ctx, 20*time.Second) {
			s.do(func() {
				if own := s.own(); own != nil && !s.dead {
					s.violate("the stop command has killed the manager's node")
				}
			})
		}
	default:
		for left(func(p *fakeProcess) bool { return p == old }) && s.sleep(ctx, 90*time.Millisecond) {
		}
	}
	return ctx.Err()
}

func (s *session) startCommand(ctx context.Context, inFolder bool) error {
	kind := ""
	s.do(func() { kind = s.Start })
	if kind == "late" && !s.sleep(ctx, 20*time.Second) {
		return ctx.Err()
	}
	err := s.change(ctx, "start", func() error {
		if _, err := os.Stat(filepath.Join(s.dir, "systemd/system/nodeos.service.d/roundtable-attached.conf")); err == nil {
			return errors.New("assertion failed")
		}
		if s.uninstalled {
			return errors.New("not found")
		}
		if s.OneStart != "" {
			s.violate("%s was run again", s.OneStart)
		}
		data := s.data
		if kind == "other data" || !inFolder {
			data = "/elsewhere"
		}
		if kind == "does nothing" || s.Unit && s.old() != nil {
			return nil
		}
		if p := s.startOld(data); kind == "dies" {
			p.refuses, p.end = true, time.Now().Add(3*time.Second)
		}
		s.wanted = kind != "dies" && kind != "other data"
		return nil
	})
	switch kind {
	case "foreground":
		if !s.sleep(ctx, forever) && s.t.Context().Err() == nil {
			s.do(func() {
				if old := s.old(); old != nil {
					s.violate("the start command was killed, and its node with it")
				}
			})
		}
	case "fails afterwards":
		return errors.New("exit status 1")
	}
	return err
}

func (s *session) describe(p *fakeProcess) running.Node {
	n := running.Node{PID: p.pid, Started: p.started, DataDir: p.data, Managed: p.managed, Settings: p.settings}
	if !p.managed {
		n.Args, n.ConfigFile = []string{"--data-dir", p.data}, s.config
	}
	return n
}

func (s *session) Find() (all []running.Node, hidden int, err error) {
	s.locked(func() {
		for _, p := range s.procs {
			if !slices.Contains(s.procs, p.parent) { // a fork shows only without its parent
				all = append(all, s.describe(p))
			}
		}
	})
	return all, 0, nil
}

func (s *session) Using(data string) ([]running.Node, error) {
	s.locked(func() {
		if s.record.Step != s.step {
			s.step = s.record.Step
			s.logf("step %s", s.step)
			_ = s.countStep()
		}
	})
	if s.Busy {
		time.Sleep(9 * time.Second)
	}
	all, _, err := s.Find()
	return slices.DeleteFunc(all, func(n running.Node) bool { return n.DataDir != data }), err
}

func (s *session) Alive(process running.Process) (alive bool, err error) {
	s.locked(func() { alive = s.find(func(p *fakeProcess) bool { return p.pid == process.PID }) != nil })
	return alive, nil
}

// modelHost adds the methods of a host whose names the world uses too.
type modelHost struct{ *session }

func (modelHost) Tasks() ([]running.Task, error) { return nil, nil }

func (h modelHost) terminate(pid int) error {
	h.locked(func() { h.world.terminate(h.find(func(p *fakeProcess) bool { return p.pid == pid }), 0) })
	return nil
}

func (h modelHost) managerRunning(string) (runs bool, err error) {
	h.locked(func() { runs = h.world.managerRunning() })
	return runs, nil
}

func (s *session) reserve(string) (func(), error) {
	release := func() {
		s.do(func() {
			if s.reserved == s {
				s.reserved = nil
			}
		})
	}
	err := s.change(context.Background(), "reserve", func() error { s.reserved = s; return nil })
	if err != nil {
		release()
	}
	return release, err
}

func (s *session) dial(e Endpoint) (nodeAPI, error) { return modelAPI{s, e.Address == "managed"}, nil }

// ownPort is where the node of this host listens.
const ownPort = "127.0.0.1:9876"

func (s *session) reach(_ context.Context, address string) error {
	if address != relayPeer && address != memberPeer && address != ownPort {
		return errors.New("connection refused")
	}
	return nil
}

// modelAPI is the API of the old node, or of the manager's.
type modelAPI struct {
	*session
	managed bool
}

func (a modelAPI) call(f func(*fakeProcess)) (err error) {
	a.locked(func() {
		p := a.find(func(p *fakeProcess) bool { return p.managed == a.managed && p.works(time.Now()) })
		if p == nil {
			err = errors.New("connection refused")
			return
		}
		f(p)
	})
	return err
}

func (a modelAPI) Close() {}

func (a modelAPI) BlockInfo(_ context.Context, num uint32) (b nodeapi.BlockInfo, err error) {
	err = a.call(func(*fakeProcess) {
		b.Time.Time, b.Producer = time.UnixMilli(a.blocks[num-1].slot.UnixMilli()), a.blocks[num-1].producer
	})
	return b, err
}

func (a modelAPI) Info(ctx context.Context) (info nodeapi.Info, err error) {
	if err := a.call(func(p *fakeProcess) { info.HeadNum = uint32(cmp.Or(p.stuckAt, len(a.blocks))) }); err != nil {
		return info, err
	}
	info.ChainID = ourChain
	head, err := a.BlockInfo(ctx, info.HeadNum)
	info.HeadTime, info.HeadProducer = head.Time, head.Producer
	return info, err
}

func (a modelAPI) Schedule(context.Context) (s nodeapi.Schedules, err error) {
	err = a.call(func(*fakeProcess) {
		for _, name := range a.schedule {
			s.Active.Producers = append(s.Active.Producers, nodeapi.Producer{Name: name, Threshold: 1, Keys: []string{a.key}})
		}
	})
	return s, err
}

func (a modelAPI) Registration(context.Context, string) (p nodeapi.Producer, found bool, err error) {
	a.locked(func() { err = a.tableErr })
	return p, false, err
}

// Connections lists the relay, and another member that has dialed this host.
func (a modelAPI) Connections(context.Context) (all []nodeapi.Connection, err error) {
	err = a.call(func(*fakeProcess) {
		relay := nodeapi.Connection{Open: true, RemoteIP: "203.0.113.9"}
		relay.Handshake.Generation = 1
		relay.Handshake.Address = relayPeer + " - 725b146"
		if a.Peer {
			relay.Peer = relayPeer
		}
		all = append(all, relay)
		if a.managed && a.others() > 0 {
			member := nodeapi.Connection{Open: true, RemoteIP: "203.0.113.2", Handshake: relay.Handshake}
			member.Handshake.Address = memberPeer + " - 825b146"
			all = append(all, member)
		}
	})
	return all, err
}

func (a modelAPI) Paused(context.Context) (paused bool, err error) {
	err = a.call(func(p *fakeProcess) { paused = p.paused })
	return paused, err
}

func (a modelAPI) Resume(context.Context) error {
	return a.call(func(p *fakeProcess) { p.paused = false })
}

var errNoManager = errors.New("the manager does not answer")

func (s *session) State(ctx context.Context) (now State, err error) {
	s.locked(func() {
		if err = ctx.Err(); err != nil || !s.managerAnswers() {
			err = errors.Join(err, errNoManager)
			return
		}
		now = State{
			Members: s.others(), Voter: s.member, Fit: s.fit(), Ready: s.ownFit(), Needed: s.member && s.others() == 1,
			Node: "backoff", NodeAPI: Endpoint{Address: "managed"}, Round: Round{s.schedule, s.ours},
			Lease: &Lease{Holder: s.holder, Fit: s.holder != "", Yielded: s.yieldedAt, Signed: s.newest(clusterSide)},
		}
		now.ChainID = s.chainID
		if s.others() > 0 {
			now.P2P = []string{memberPeer}
		}
		now.VotesOutside = s.Vote == "outside"
		if s.member {
			now.Members++
		}
		if time.Since(s.managerUp) < 300*time.Millisecond && s.yieldedAt != 0 && s.old() != nil { // it replays its log
			now.Members = 1
		}
		switch own := s.own(); {
		case s.attempts >= 3:
			now.Node = "failed"
		case own != nil && own.works(time.Now()):
			now.Node = "running"
		case own != nil:
			now.Node = "starting"
		}
		now.Reason = "the node is " + now.Node
	})
	return now, err
}

// request is a change to the cluster through this member.
func (s *session) request(ctx context.Context, name string, f func() error) error {
	return s.change(ctx, name, func() error {
		if !s.managerAnswers() || !s.member || s.cutOff {
			return errNoManager
		}
		return f()
	})
}

func (s *session) Yield(ctx context.Context, _ string) (string, error) {
	var wait time.Duration
	err := s.request(ctx, "yield", func() error {
		if s.yieldedAt == 0 {
			if s.yieldedAt = s.slot + 1; s.holder != "" && s.schedule[s.slot.Owner(len(s.schedule))] == account {
				s.yieldedAt = s.slot.WindowLast() + 1
			}
		}
		wait = time.Until(time.UnixMilli(s.yieldedAt.UnixMilli()).Add(chain.SlotMillis / 2 * time.Millisecond))
		return nil
	})
	if err == nil && !s.sleep(ctx, wait) {
		err = ctx.Err()
	}
	return "", err
}

// TakeOver trusts the caller that the other node is stopped, as the cluster does in a gap.
func (s *session) TakeOver(ctx context.Context) error {
	return s.request(ctx, "takeover", s.takeOver)
}

func (w *world) takeOver() error {
	if w.fit() == "" || !w.quorum() {
		return errors.New("no fit candidate")
	}
	w.yieldedAt, w.holder, w.foreign = 0, w.fit(), 1
	return nil
}

func (s *session) HandOver(ctx context.Context) error {
	return s.request(ctx, "handover", func() error {
		if s.passive = true; s.holder == self {
			s.holder = s.fit()
		}
		return nil
	})
}

func (s *session) Remove(ctx context.Context) error {
	return s.change(ctx, "remove", func() error {
		switch {
		case !s.managerAnswers():
			return errNoManager
		case s.holder == self:
			return errors.New("it holds the lease")
		}
		s.member = false
		return nil
	})
}
