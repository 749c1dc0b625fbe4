package fakes

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"golang.org/x/sys/unix"

	"roundtable/internal/proc"
)

const threadNamespace = "/proc/thread-self/ns/net"

// Host is a network namespace with an IPv4 address.
type Host struct {
	Addr      netip.Addr
	namespace *os.File
}

// NewHost creates a namespace without any link.
func NewHost(addr netip.Addr) (*Host, error) {
	h := &Host{Addr: addr}
	return h, visit(func() error { return unix.Unshare(unix.CLONE_NEWNET) }, func() (err error) {
		h.namespace, err = os.Open(threadNamespace)
		return err
	})
}

// HostOf returns the namespace of a process, which must have been created for the test.
func HostOf(pid int, addr netip.Addr) (*Host, error) {
	namespace, err := os.Open(proc.Default.Path(pid, "ns/net"))
	return &Host{Addr: addr, namespace: namespace}, err
}

// Close releases the namespace.
func (h *Host) Close() error { return h.namespace.Close() }

// Run calls f on the host. Sockets and processes that f creates in its own goroutine stay there.
func (h *Host) Run(f func() error) error {
	return visit(func() error { return unix.Setns(int(h.namespace.Fd()), unix.CLONE_NEWNET) }, f)
}

// visit moves the thread to another namespace with enter, calls f, and moves it back.
func visit(enter, f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open(threadNamespace)
	if err != nil {
		return err
	}
	defer home.Close()
	if err := enter(); err != nil {
		return fmt.Errorf("enter a network namespace, which needs root: %w", err)
	}
	err = f()
	if err := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); err != nil {
		panic(err) // other goroutines would run in the wrong namespace
	}
	return err
}

// plug creates a TUN device that leads to the peers.
func (h *Host) plug(ctx context.Context, mtu int, peers []*Host) (device *os.File, err error) {
	err = h.Run(func() error {
		request, err := unix.NewIfreq("wan")
		if err != nil {
			return err
		}
		request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return fmt.Errorf("open /dev/net/tun: %w", err)
		}
		if err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err == nil {
			err = h.configure(ctx, mtu, peers)
		}
		if err != nil {
			return errors.Join(err, unix.Close(fd))
		}
		device = os.NewFile(uintptr(fd), "wan")
		return nil
	})
	return device, err
}

// configure sets the routes, and gives TCP the buffers and congestion control of Debian 12 on any machine.
func (h *Host) configure(ctx context.Context, mtu int, peers []*Host) error {
	for name, value := range map[string]string{
		"tcp_rmem": "4096 131072 6291456", "tcp_wmem": "4096 16384 4194304",
		"tcp_no_metrics_save":     "1", // a connection inherits nothing from earlier ones
		"conf/wan/route_localnet": "1", // a sandbox's members have loopback addresses
	} {
		if err := os.WriteFile("/proc/sys/net/ipv4/"+name, []byte(value), 0); err != nil {
			return err
		}
	}
	var script strings.Builder
	fmt.Fprintf(&script, "addr add %s/32 dev wan scope global\nlink set wan mtu %d txqueuelen 10000 up\n", h.Addr, mtu)
	for _, peer := range peers {
		fmt.Fprintf(&script, "route add %s/32 dev wan congctl cubic\n", peer.Addr)
	}
	ip := exec.CommandContext(ctx, "ip", "-batch", "-")
	ip.Stdin = strings.NewReader(script.String())
	if out, err := ip.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w: %s", err, out)
	}
	return nil
}
