package keeper

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"roundtable/internal/backoff"
	"roundtable/internal/hint"
	"roundtable/internal/logkey"
	"roundtable/internal/stuck"
)

// Config configures a keeper.
type Config struct {
	Home string
	// Args are the arguments that start this program as a manager. With --check added, it only checks whether it could
	// start, and exits with 0 if so.
	Args []string
	// Stop delivers stop signals. A second one speeds up the manager's shutdown, but never kills the node.
	Stop <-chan os.Signal
	// StopLimits apply to a node that the keeper must stop itself.
	StopLimits stuck.HangLimits
	Log        *slog.Logger
}

const (
	// stableAfter is how long a manager must have run for its successor to start without a delay.
	stableAfter = 3 * time.Second
	// startupGrace is added to the watchdog's interval while a manager starts or stops.
	startupGrace = 2 * time.Minute
	// exitUsage is the exit code of a program that does not understand Config.Args.
	exitUsage = 2
)

// keeper's mutable fields are owned by Run's goroutine.
type keeper struct {
	Config
	program  string
	watchdog time.Duration // the service manager's interval; 0: none
	requests chan request

	manager     *managerProcess // nil between managers
	node        *keptNode       // nil if none is running
	listener    net.Listener
	wasReady    bool // some manager has been ready
	crashed     bool // the last manager that was ready exited unexpectedly
	stopping    bool
	delays      backoff.Backoff
	restart     <-chan time.Time
	pingTimeout <-chan time.Time // fires if the manager misses its watchdog ping
	reloadReply chan<- Status    // the reload request awaiting the next manager
	status      Status
}

// defaultWatchdog is how long a manager may be silent if the service manager sets no limit, as in a container.
const defaultWatchdog = 2 * time.Minute

// Run runs managers until one is stopped or gives up, and returns the exit code for this process. The node has stopped
// by then.
func Run(c Config) (code int, err error) {
	if _, err := Inspect(c.Home); err == nil { // the home's lock is not enough: each restart briefly frees it
		return 1, hint.New(c.Home+" is in use by another manager", "stop that manager first; two cannot share a home")
	}
	k := &keeper{
		Config: c, requests: make(chan request), delays: backoff.Backoff{First: 250 * time.Millisecond, Max: 2 * time.Second},
	}
	if k.watchdog, err = daemon.SdWatchdogEnabled(false); err != nil {
		k.Log.Warn("the watchdog's interval is invalid, using the default", logkey.Err, err)
	}
	k.watchdog = cmp.Or(k.watchdog, defaultWatchdog)
	if k.program, err = installedProgram(); err == nil {
		k.manager, err = k.startManager()
	}
	if err != nil {
		return 1, fmt.Errorf("start the manager: %w", err)
	}
	code = k.loop()
	k.stopping = true
	k.answerReload(errStopping)
	if k.listener != nil {
		_ = k.listener.Close()
	}
	if err := k.stopNode(); err != nil {
		return 1, err
	}
	return code, nil
}

func notify(text string) { _, _ = daemon.SdNotify(false, text) }

func (k *keeper) loop() (code int) {
	ping := time.Tick(k.watchdog / 4)
	for {
		select {
		case <-k.Stop:
			if k.manager == nil {
				return 0
			}
			k.stopManager()
		case m, running := <-k.manager.incoming():
			if running {
				k.handle(m)
			} else if code, final := k.handleManagerExit(); final {
				return code
			}
		case <-k.restart:
			k.replaceManager()
		case <-k.node.exited():
			k.nodeExited()
		case r := <-k.requests:
			k.serve(r)
		case <-ping:
			notify(daemon.SdNotifyWatchdog)
		case <-k.pingTimeout:
			k.Log.Error("the manager does not respond, killing it", "pid", k.manager.PID())
			k.manager.Kill()
		}
	}
}

func (k *keeper) stopManager() {
	sig := SignalStop
	if k.stopping {
		sig = SignalHurry
	}
	k.stopping = true
	_, _ = k.manager.Signal(sig), k.manager.Signal(syscall.SIGCONT)
}

func (k *keeper) handle(m message) {
	switch m.Kind {
	case kindStart:
		k.manager.send(k.start(m))
	case kindPipes:
		if k.node == nil {
			k.manager.send(failure(errors.New("the node has exited")))
			return
		}
		k.manager.send(message{Kind: kindReply, fds: k.node.passPipes()})
	case kindSignal:
		if k.node != nil && m.Node != nil && m.Node.PID == k.node.PID {
			k.node.signal(m.Signal)
		}
	case kindNotify:
		k.relay(m.Text)
	case kindGiveUp:
		k.manager.gaveUp = true
	}
}

func (k *keeper) start(m message) (reply message) {
	if k.node != nil {
		closeAll(m.fds)
		return failure(fmt.Errorf("the node with pid %d is still running", k.node.PID))
	}
	var err error
	if k.node, err = startNode(m); err != nil {
		return failure(err)
	}
	return message{Kind: kindReply, Node: &k.node.Node}
}

// relay forwards a manager's message to the service manager. The keeper acts as the manager's watchdog, because the
// service manager's watchdog would stop the node too.
func (k *keeper) relay(text string) {
	lines := strings.Split(text, "\n")
	ready := slices.Contains(lines, daemon.SdNotifyReady)
	if ready {
		if !k.wasReady { // the manager now holds the home's lock
			k.listen()
		}
		k.manager.ready = true
		k.wasReady = true
		k.answerReload(nil)
	}
	stopping := slices.Contains(lines, daemon.SdNotifyStopping)
	k.stopping = k.stopping || stopping // the manager may have been signaled directly
	if ready || stopping || slices.Contains(lines, daemon.SdNotifyWatchdog) {
		k.expectPing()
	}
	notify(text)
}

func (k *keeper) expectPing() {
	limit := k.watchdog
	if !k.manager.ready || k.manager.reloading || k.stopping {
		limit += startupGrace
	}
	k.pingTimeout = time.After(limit)
}

// handleManagerExit schedules the next manager, or returns the exit code if there will be none.
func (k *keeper) handleManagerExit() (code int, final bool) {
	m := k.manager
	k.manager = nil
	k.pingTimeout = nil
	if m.ready { // a manager that fails to start does not turn a reload into a crash
		k.crashed = !m.reloading
	}
	if k.node != nil {
		if err := k.node.drain(); err != nil {
			k.Log.Error("cannot read the node's output", logkey.Err, err)
		}
	}
	code, signal := m.Exit()
	// A failed start is worth retrying only while a node is running.
	retryIsFutile := signal == 0 && (k.node == nil || code == exitUsage)
	cannotStart := !m.ready && (!k.wasReady || retryIsFutile)
	switch {
	case signal == SignalStop: // it was signaled before it had installed its handlers
		return 0, true
	case k.stopping, m.gaveUp, cannotStart:
		if signal != 0 {
			code = 128 + int(signal)
		}
		return code, true
	case m.reloading:
		k.restart = time.After(0)
		return 0, false
	}
	k.status.record(Exit{code, signal})
	k.answerReload(fmt.Errorf("the new manager failed (%w) and is being restarted", m.Wait()))
	var delay time.Duration
	if time.Since(m.started) > stableAfter {
		k.delays.Reset()
	} else {
		delay = k.delays.Next()
	}
	k.Log.Error("the manager has ended, starting another", logkey.Err, m.Wait(), "in", delay, "node_runs", k.node != nil)
	notify("STATUS=the manager has ended and is being restarted")
	k.restart = time.After(delay)
	return 0, false
}

func (k *keeper) replaceManager() {
	var err error
	if k.manager, err = k.startManager(); err != nil {
		k.Log.Error("cannot start the manager", logkey.Err, err)
		k.answerReload(err)
		k.restart = time.After(k.delays.Next())
		return
	}
	k.expectPing()
}

func (k *keeper) nodeExited() {
	code, signal := k.node.process.Exit()
	k.node.close()
	k.node = nil
	if k.manager == nil {
		k.Log.Info("node ended", "code", code, "signal", int(signal))
	}
	k.manager.send(message{Kind: kindExited, Exit: Exit{code, signal}})
}

// stopNode stops a node left running by the last manager, waiting as long as the node makes progress.
func (k *keeper) stopNode() (err error) {
	if k.node == nil {
		return nil
	}
	k.Log.Info("stopping the node", "pid", k.node.PID)
	detector := stuck.NewHangDetector(k.StopLimits, k.node.PID, time.Now())
	for sig := syscall.SIGTERM; ; {
		k.node.signal(sig)
		notify(fmt.Sprintf("%s\nSTATUS=stopping the node\nEXTEND_TIMEOUT_USEC=%d",
			daemon.SdNotifyWatchdog, time.Minute.Microseconds()))
		select {
		case <-k.node.exited():
			k.nodeExited()
			return err
		case <-time.After(5 * time.Second):
		}
		if err != nil { // not even SIGKILL terminates it
			return err
		}
		if why := detector.Check(time.Time{}); why != "" {
			sig = syscall.SIGKILL
			err = fmt.Errorf("the node did not stop and was killed: %s", why)
		}
	}
}
