package baseline

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"time"
)

// keepalived runs the program of that name. The program elects the master, and its scripts resume and pause the node
// (keepalived.conf, producer.sh). This type does only what a service manager and an operator would.
type keepalived struct {
	cfg  Config
	log  *slog.Logger
	link *net.Interface
	dir  string

	daemon *exec.Cmd
	ended  chan struct{} // closed when the daemon has ended
	err    error         // how it ended; read after ended

	mu      sync.Mutex
	undrain *time.Timer
}

// drainTime is how long a member stays out of the election: long enough for another one to win it.
const drainTime = 3 * time.Second

func newKeepalived(ctx context.Context, cfg Config, log *slog.Logger, daemonLog io.Writer) (*keepalived, error) {
	link, err := drillLink(cfg.Bind)
	if err != nil {
		return nil, err
	}
	k := &keepalived{cfg: cfg, log: log, link: link, dir: filepath.Join(cfg.Home, "keepalived"), ended: make(chan struct{})}
	if err := writeFiles(k.dir, cfg, link.Name); err != nil {
		return nil, err
	}
	if k.holds() { // the namespace outlives a killed host, whose reboot would have removed the address
		remove := exec.CommandContext(ctx, "ip", "address", "delete", virtualAddress+"/32", "dev", link.Name)
		if out, err := remove.CombinedOutput(); err != nil {
			return nil, fmt.Errorf("baseline: remove the virtual address: %w: %s", err, out)
		}
	}
	return k, k.start(daemonLog)
}

func (k *keepalived) file(name string) string { return filepath.Join(k.dir, name) }

// start starts the daemon as the first process of a PID namespace. When it is killed, or this process is, the kernel
// kills all its children too. Otherwise the VRRP process would outlive it and send a last advert, which a dead host cannot.
func (k *keepalived) start(log io.Writer) error {
	k.daemon = exec.Command("keepalived", "--dont-fork", "--vrrp", "--log-console", "--no-syslog", //nolint:noctx // leave ends it
		"--use-file", k.file(confFile), "--pid", k.file("keepalived.pid"), "--vrrp_pid", k.file("vrrp.pid"))
	k.daemon.Dir, k.daemon.Env, k.daemon.Stdout, k.daemon.Stderr = k.dir, scriptEnv(k.cfg), log, log
	k.daemon.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID, Setpgid: true, Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	go func() {
		runtime.LockOSThread() // the parent-death signal refers to the forking thread
		defer runtime.UnlockOSThread()
		err := k.daemon.Start()
		started <- err
		if err == nil {
			k.err = k.daemon.Wait()
			close(k.ended)
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	return nil
}

// run drains the member when its node exits, as an ExecStopPost of nodeos' unit would: the track script takes two seconds.
func (k *keepalived) run(ctx context.Context, died <-chan struct{}) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.ended:
			return
		case <-died:
			if err := k.drain(); err != nil {
				k.log.Warn("the member was not drained", "err", err)
			}
		}
	}
}

func (k *keepalived) holds() bool { return hasAddress(k.link, virtualAddress) }

// leader is known only to the master: keepalived does not tell whose adverts a backup hears.
func (k *keepalived) leader() string {
	if k.holds() {
		return k.cfg.ID
	}
	return ""
}

// drain puts keepalived into its fault state for drainTime. A master tells the others, which then do not wait for it.
func (k *keepalived) drain() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.undrain != nil {
		k.undrain.Stop()
	}
	k.undrain = time.AfterFunc(drainTime, func() {
		if err := os.WriteFile(k.file(drainFile), []byte("0\n"), 0o600); err != nil {
			k.log.Error("the member stays drained", "err", err)
		}
	})
	return os.WriteFile(k.file(drainFile), []byte("1\n"), 0o600)
}

// release pauses the node and waits for its last block. The scripts do not resume it while releasedFile exists.
func (k *keepalived) release(ctx context.Context) error {
	if err := os.WriteFile(k.file(releasedFile), nil, 0o600); err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	if err := k.script(ctx, "pause"); err != nil {
		return err
	}
	wait(ctx, lastBlock)
	return ctx.Err()
}

// keep ends a release: the node is resumed if this member is still the master.
func (k *keepalived) keep(ctx context.Context) error {
	return errors.Join(os.Remove(k.file(releasedFile)), k.script(ctx, "apply"))
}

func (k *keepalived) script(ctx context.Context, verb string) error {
	c := exec.CommandContext(ctx, "/bin/bash", scriptFile, verb)
	c.Dir, c.Env = k.dir, scriptEnv(k.cfg)
	if err := c.Run(); err != nil {
		return fmt.Errorf("baseline: %s %s: %w", scriptFile, verb, err)
	}
	return nil
}

// handoff is an operator's runbook, because VRRP cannot name a successor: check the successor, drain the other backups,
// pause the node, wait for its last block, check the successor again, and drain the master.
func (k *keepalived) handoff(ctx context.Context, to Peer) (err error) {
	if err := ready(ctx, to); err != nil {
		return err
	}
	k.drainOthers(ctx, to)
	defer func() { err = errors.Join(err, k.keep(ctx)) }()
	if err := k.release(ctx); err != nil {
		return err
	}
	if err := ready(ctx, to); err != nil {
		return err
	}
	if err := k.drain(); err != nil {
		return err
	}
	for k.holds() && ctx.Err() == nil {
		wait(ctx, 10*time.Millisecond)
	}
	return ctx.Err()
}

// ready is nil if a member and its node answer.
func ready(ctx context.Context, p Peer) error {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	s, err := ask(ctx, p)
	if err == nil && !s.NodeUp {
		err = fmt.Errorf("baseline: the node of %s does not answer: %s", p.ID, s.Error)
	}
	return err
}

// drainOthers makes a member the only candidate. A backup that does not answer is probably none, and does not stop the handoff.
func (k *keepalived) drainOthers(ctx context.Context, to Peer) {
	ctx, cancel := context.WithTimeout(ctx, askTime)
	defer cancel()
	var all sync.WaitGroup
	for _, p := range k.cfg.Peers {
		if p != to {
			all.Go(func() {
				if err := drainPeer(ctx, p); err != nil {
					k.log.Warn("a backup was not drained", "err", err)
				}
			})
		}
	}
	all.Wait()
}

func drainPeer(ctx context.Context, p Peer) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.API+"/drain", nil)
	if err != nil {
		return fmt.Errorf("baseline: %w", err)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return fmt.Errorf("baseline: ask %s: %w", p.ID, err)
	}
	return answer(resp, nil)
}

// leave pauses the node before it stops the daemon, which sends its last advert without waiting for notify_stop.
func (k *keepalived) leave(ctx context.Context) error {
	select {
	case <-k.ended:
		return fmt.Errorf("baseline: keepalived ended by itself: %s", k.daemon.ProcessState)
	default:
	}
	if k.holds() {
		if err := k.release(ctx); err != nil {
			k.log.Warn("the node was not paused", "err", err)
		}
	}
	defer context.AfterFunc(ctx, func() { _ = k.daemon.Process.Kill() })()
	_ = k.daemon.Process.Signal(syscall.SIGTERM) // fails only if it has ended
	<-k.ended
	if k.err != nil {
		return fmt.Errorf("baseline: keepalived: %w", k.err)
	}
	return nil
}
