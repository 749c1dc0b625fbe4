package doctor

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"slices"
	"strconv"

	"golang.org/x/sys/unix"

	"roundtable/chain/nodefiles"
	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/instance"
	"roundtable/internal/redact"
	"roundtable/node/attach"
)

// Sandbox is what confines a home's manager. Commands run outside it, so a path that works for them may still be hidden
// from the manager, or read-only. The zero value allows everything.
type Sandbox struct {
	// Err says why a part of the sandbox is unknown. That part denies nothing.
	Err error

	access func(path string, mode uint32) error // as Host.Access

	home string
	unit attach.Unit // applies from the next start on; nil if no unit runs the home
	// The mounts of the running manager, and of this process. Both are nil if no manager runs.
	running, own nodefiles.Mounts
}

// FindSandbox reads a home's systemd unit, and the mounts of its manager.
func FindSandbox(ctx context.Context, host Host, c *config.Config) Sandbox {
	s := Sandbox{access: host.Access, home: c.Manager.Home}
	name := instance.Of(s.home).Unit()
	unit, err := host.Unit(ctx, name)
	if err != nil {
		s.Err = fmt.Errorf("systemctl show %s: %w", name, err)
	} else if unit.Runs(s.home) {
		s.unit = unit
	}
	s.running, err = host.ServerMounts(ctx, c.APISocket())
	if s.running != nil {
		s.own, err = nodefiles.ReadMounts(nodefiles.OwnMountInfo)
	}
	s.Err = errors.Join(s.Err, err)
	return s
}

// serverMounts returns the mounts of the process that listens on a socket. It returns nil if none does, or if that
// process is in a container whose processes cannot be seen from here.
func serverMounts(ctx context.Context, socket string) (nodefiles.Mounts, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	if err != nil {
		return nil, nil // no manager runs
	}
	defer conn.Close()
	raw, err := conn.(*net.UnixConn).SyscallConn()
	if err != nil {
		return nil, err
	}
	var server *unix.Ucred
	var credentialsErr error
	err = raw.Control(func(fd uintptr) {
		server, credentialsErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED)
	})
	if err := errors.Join(err, credentialsErr); err != nil || server.Pid == 0 {
		return nil, err
	}
	return nodefiles.ReadMounts("/proc/" + strconv.Itoa(int(server.Pid)) + "/mountinfo")
}

// CheckRepository returns an error if the manager cannot use a repository's folder, credentials or key.
func (s Sandbox) CheckRepository(r config.Repository) error {
	return errors.Join(s.denials(repositoryPaths(r))...)
}

// CheckScratch returns an error if the manager cannot write to backup.scratch. It must run as the manager's user.
func (s Sandbox) CheckScratch(c *config.Config) error {
	return errors.Join(append(s.denials(s.scratchPaths(c)), checkScratchAccess(c, s.access))...)
}

// usedPath is a file or folder that the manager needs.
type usedPath struct {
	path  string
	write bool
}

func written(paths ...string) (used []usedPath) {
	for _, path := range paths {
		used = append(used, usedPath{path: path, write: true})
	}
	return used
}

func read(paths ...string) (used []usedPath) {
	for _, path := range paths {
		used = append(used, usedPath{path: path})
	}
	return used
}

func repositoryPaths(r config.Repository) (used []usedPath) {
	if dir := localPath(r.URL, "file"); dir != "" {
		used = append(used, usedPath{path: dir, write: !r.ReadOnly})
	}
	for _, file := range []string{r.EnvFile, r.EncryptionKeyFile} {
		if file != "" && redact.CheckPath(file) == nil { // otherwise it may be a secret, pasted by mistake
			used = append(used, usedPath{path: file})
		}
	}
	return used
}

func (s Sandbox) scratchPaths(c *config.Config) []usedPath {
	dir := c.Backup.Scratch
	// Only the manager uses its scratch files, so its own copy of a temporary folder will do.
	inTmp := fsutil.InsideByLinks("/tmp", dir) || fsutil.InsideByLinks("/var/tmp", dir)
	inPrivateTmp := s.unit["PrivateTmp"] == "yes" && inTmp
	if !c.HasNode() || inPrivateTmp {
		return nil
	}
	return written(dir)
}

// denials returns an error for each path that the manager cannot use, except those inside an earlier such path.
func (s Sandbox) denials(paths []usedPath) (errs []error) {
	var denied []string
	for _, p := range paths {
		if slices.ContainsFunc(denied, func(dir string) bool { return fsutil.InsideByLinks(dir, p.path) }) {
			continue
		}
		if err := s.denies(p); err != nil {
			denied = append(denied, p.path)
			errs = append(errs, err)
		}
	}
	return errs
}

func (s Sandbox) denies(p usedPath) error {
	if s.unit != nil {
		if err := s.unit.Denies(p.path, p.write); err != nil {
			return err
		}
	}
	if !p.write || !s.mountedReadOnly(p.path) {
		return nil
	}
	fix := "mount it writable for the manager, and restart the manager"
	if s.unit != nil {
		fix = "if the disk is writable and the unit allows it, " + restartFix(instance.Of(s.home))
	}
	return hint.New(p.path+" is read-only for the running manager", fix)
}

// mountedReadOnly reports whether the running manager has a path on a read-only mount, as it does until it is restarted
// after `home allow`. Another file system than ours at that path says nothing: the manager may be in a container.
func (s Sandbox) mountedReadOnly(path string) bool {
	path = nodefiles.Resolve(path)
	theirs, _ := s.running.Of(path)
	ours, _ := s.own.Of(path)
	return theirs.ReadOnly && theirs.Device == ours.Device
}
