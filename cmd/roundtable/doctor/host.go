package doctor

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
	"roundtable/cluster"
	"roundtable/internal/clock"
	"roundtable/internal/fsutil"
	"roundtable/internal/netutil"
	"roundtable/node"
	"roundtable/node/attach"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
	"roundtable/node/trial"
)

// Host holds the functions that the checks use to probe the machine. Tests stub the ones they cannot control.
type Host struct {
	Now    func() time.Time
	Synced func() (bool, error)
	Statfs func(dir string, st *unix.Statfs_t) error
	Access func(path string, mode uint32) error
	// Fsync returns how long each of several synced writes in a folder took.
	Fsync func(ctx context.Context, dir string) ([]time.Duration, error)
	// Connect returns how long a TCP connection took to be accepted or refused.
	Connect func(ctx context.Context, address string) (time.Duration, error)
	// Ping sends a request to a manager's API at host:port. Any response counts as a success.
	Ping       func(ctx context.Context, transport http.RoundTripper, address string) error
	Resolver   netutil.Resolver
	Advertised func(bind, advertise string) (ip, note string, err error)
	// Unit returns a systemd unit's properties, or nil without systemd.
	Unit  func(ctx context.Context, name string) (attach.Unit, error)
	Nodes func() (all []running.Node, hidden int, err error)
	Mount func(path string) (point string, volatile bool)
	// ServerMounts returns the mounts of the process that listens on a socket, or nil if none does.
	ServerMounts func(ctx context.Context, socket string) (nodefiles.Mounts, error)

	// These start a nodeos.
	CheckProgram func(ctx context.Context, p node.Program) (warnings []string, err error)
	Rehearse     func(r attach.Rehearsal, ctx context.Context) error
	Trial        func(ctx context.Context, c trial.Config) (nodeapi.Info, error)
}

// ThisHost returns the Host of the local machine.
func ThisHost() Host {
	return Host{
		Now: time.Now, Synced: clock.Synchronised, Statfs: fsutil.Statfs, Access: unix.Access, Fsync: timeFsyncs,
		Connect: timeConnect, Ping: ping, Resolver: net.DefaultResolver,
		Advertised: cluster.Advertised, Unit: showUnit, Nodes: running.Find,
		Mount: running.Proc("/proc").Mount, ServerMounts: serverMounts,
		CheckProgram: trial.CheckProgram, Rehearse: attach.Rehearsal.Run, Trial: trial.Run,
	}
}

const (
	fsyncSamples = 20
	fsyncBudget  = time.Second      // no new write starts after this long
	fsyncTimeout = 10 * time.Second // for a disk that hangs
)

// timeFsyncs times rewrites of one page of an unlinked file, imitating raft's log. The load is too small to delay raft.
func timeFsyncs(ctx context.Context, dir string) ([]time.Duration, error) {
	type result struct {
		samples []time.Duration
		err     error
	}
	done := make(chan result, 1)
	go func() { // a write cannot be interrupted, so this may outlive the call
		samples, err := writePages(dir)
		done <- result{samples, err}
	}()
	select {
	case r := <-done:
		return r.samples, r.err
	case <-time.After(fsyncTimeout):
		return []time.Duration{fsyncTimeout}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func writePages(dir string) (samples []time.Duration, err error) {
	f, err := os.CreateTemp(dir, ".doctor-")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if err := os.Remove(f.Name()); err != nil {
		return nil, err
	}
	page := make([]byte, 4096)
	for began := time.Now(); len(samples) == 0 || (len(samples) < fsyncSamples && time.Since(began) < fsyncBudget); {
		page[0]++
		at := time.Now()
		if _, err := f.WriteAt(page, 0); err != nil {
			return nil, err
		}
		if err := f.Sync(); err != nil {
			return nil, err
		}
		samples = append(samples, time.Since(at))
	}
	return samples, nil
}

const connectTimeout = 3 * time.Second

// timeConnect measures one round trip, excluding name resolution.
func timeConnect(ctx context.Context, address string) (time.Duration, error) {
	var began time.Time
	dialer := net.Dialer{Timeout: connectTimeout, FallbackDelay: -1, Control: func(string, string, syscall.RawConn) error {
		began = time.Now()
		return nil
	}}
	conn, err := dialer.DialContext(ctx, "tcp", address)
	took := time.Since(began)
	if err == nil {
		conn.Close()
	}
	return took, err
}

func ping(ctx context.Context, transport http.RoundTripper, address string) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+"/v1/ping", nil)
	if err != nil {
		return err
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func showUnit(ctx context.Context, name string) (attach.Unit, error) {
	if _, err := os.Stat("/run/systemd/system"); errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	shown, err := exec.CommandContext(ctx, "systemctl", "show", name).Output()
	return attach.ParseUnit(string(shown)), err
}
