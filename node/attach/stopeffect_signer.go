package attach

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"slices"

	"golang.org/x/sys/unix"

	"roundtable/internal/netutil"
)

// endsSigner reports whether the stop ends the process that listens at a keosd's URL. The URL may be empty.
func (e *stopEffect) endsSigner(ctx context.Context, keosd string) (bool, error) {
	if keosd == "" {
		return false, nil
	}
	if e.stopsWallet {
		return true, nil
	}
	u, err := url.Parse(keosd)
	if err != nil {
		return false, errors.New("its address is not a URL") // the error would show a password
	}
	if u.Scheme == "unix" {
		pid, err := socketListener(ctx, u.Path)
		return e.ended[pid], err
	}
	defaultPorts := map[string]string{"http": "80", "https": "443"}
	port := cmp.Or(u.Port(), defaultPorts[u.Scheme])
	address := net.JoinHostPort(u.Hostname(), port)
	names := netutil.Lookup(ctx, address)
	isSigner := func(other string) bool { return names.Same(other, address) }
	for _, c := range e.containers {
		if slices.ContainsFunc(c.addresses(port), isSigner) {
			return true, nil
		}
	}
	return e.system.Proc.ListensAt(e.endedTasks(), isSigner)
}

// addresses returns the container's own addresses with a port, and those that the engine publishes for it.
func (c *container) addresses(port string) (all []string) {
	for _, n := range c.NetworkSettings.Networks {
		if n.IPAddress != "" {
			all = append(all, net.JoinHostPort(n.IPAddress, port))
		}
	}
	for _, bindings := range c.NetworkSettings.Ports {
		for _, b := range bindings {
			all = append(all, net.JoinHostPort(b.HostIP, b.HostPort))
		}
	}
	return all
}

// socketListener returns the process that listens on a Unix socket, whatever that process calls the path.
func socketListener(ctx context.Context, path string) (pid int, err error) {
	dialer := net.Dialer{Timeout: requestTimeout}
	conn, err := dialer.DialUnix(ctx, "unix", nil, &net.UnixAddr{Net: "unix", Name: path})
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }()
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}
	var peer *unix.Ucred
	var peerErr error
	err = raw.Control(func(fd uintptr) { peer, peerErr = unix.GetsockoptUcred(int(fd), unix.SOL_SOCKET, unix.SO_PEERCRED) })
	if err := cmp.Or(err, peerErr); err != nil {
		return 0, err
	}
	return int(peer.Pid), nil
}
