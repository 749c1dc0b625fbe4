package attach

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"syscall"

	"roundtable/internal/fsutil"
	"roundtable/node"
	"roundtable/node/attach/running"
	"roundtable/node/nodeapi"
)

// System gives attach access to the local machine.
type System struct {
	// Run runs a program, and returns its standard output. When ctx is done, it should kill the program and any processes
	// left behind.
	Run  func(ctx context.Context, program string, args ...string) (output string, err error)
	Proc running.Proc
	Etc  string // /etc

	fakeHost     host   // replaces the machine in tests
	passedTrial  string // identifies the two programs whose trial last succeeded; see compareOldProgram
	passedConfig string // identifies the old config.ini that nodeos last accepted; see checkOldConfigLoads
}

// ThisSystem returns a System for the local machine that uses run to run programs.
func ThisSystem(run func(ctx context.Context, program string, args ...string) (string, error)) *System {
	return &System{Run: run, Proc: "/proc", Etc: "/etc"}
}

// host lets the steps observe processes and nodes.
type host interface {
	Find() (all []running.Node, hidden int, err error)
	Using(dataDir string) ([]running.Node, error)
	Alive(running.Process) (bool, error)
	Tasks() ([]running.Task, error)
	terminate(pid int) error
	managerRunning(home string) (bool, error)
	// reserve prevents a manager from starting its node on the data directory until release is called or this process
	// exits.
	reserve(dataDir string) (release func(), err error)
	dial(Endpoint) (nodeAPI, error)
	// reach opens a TCP connection to a peer, and closes it.
	reach(ctx context.Context, address string) error
}

// nodeAPI is the part of nodeapi.Client that the steps use.
type nodeAPI interface {
	Info(ctx context.Context) (nodeapi.Info, error)
	BlockInfo(ctx context.Context, num uint32) (nodeapi.BlockInfo, error)
	Schedule(ctx context.Context) (nodeapi.Schedules, error)
	Registration(ctx context.Context, account string) (p nodeapi.Producer, found bool, err error)
	Connections(ctx context.Context) ([]nodeapi.Connection, error)
	Paused(ctx context.Context) (bool, error)
	Resume(ctx context.Context) error
	Close()
}

func (s *System) machine() host {
	if s.fakeHost != nil {
		return s.fakeHost
	}
	return localHost{s.Proc}
}

type localHost struct{ running.Proc }

func (localHost) terminate(pid int) error { return syscall.Kill(pid, syscall.SIGTERM) }

func (localHost) dial(e Endpoint) (nodeAPI, error) { return e.dial() }

func (localHost) reach(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}

// lockName is the file in a home that its manager keeps locked while it runs.
const lockName = "manager.lock"

func (localHost) managerRunning(home string) (bool, error) {
	release, err := Lock(filepath.Join(home, lockName))
	if _, held := errors.AsType[*Problem](err); held {
		return true, nil
	} else if err != nil {
		return false, err
	}
	release()
	return false, nil
}

func (localHost) reserve(dataDir string) (release func(), err error) {
	path := filepath.Join(dataDir, node.ReservationName)
	var f *fsutil.LockFile
	if err := asOwner(dataDir, func() (err error) {
		f, err = fsutil.OpenLockFile(path, os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o644)
		return err
	}); errors.Is(err, fs.ErrNotExist) { // no data, so no node either
		return func() {}, nil
	} else if err != nil {
		return nil, err
	}
	release = func() { _, _ = asOwner(dataDir, func() error { return os.Remove(path) }), f.Close() }
	if err := errors.Join(f.Chmod(0o644), f.TryRecordLock()); err != nil {
		release()
		return nil, &fs.PathError{Op: "lock", Path: path, Err: err}
	}
	return release, nil
}

var errNoAPI = errors.New("the node has no such API")

func query[T any](ctx context.Context, h host, e Endpoint, call func(nodeAPI, context.Context) (T, error)) (T, error) {
	var none T
	if e.Address == "" {
		return none, errNoAPI
	}
	api, err := h.dial(e)
	if err != nil {
		return none, err
	}
	defer api.Close()
	return call(api, ctx)
}
