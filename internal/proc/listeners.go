package proc

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"strconv"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// Listener is a listening TCP socket.
type Listener struct {
	Address string // IP:PORT
	Target  string // as in File
	UID     int    // of its creator
}

// TCPListeners returns the listening sockets of this network namespace.
func (f FS) TCPListeners() (all []Listener, err error) {
	root, err := procfs.NewFS(string(f))
	if err != nil {
		return nil, err
	}
	v4, err := root.NetTCP() //nolint:staticcheck // netlink is faster, but this is read only a few times
	if err != nil {
		return nil, err
	}
	v6, err := root.NetTCP6()                          //nolint:staticcheck // as above
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // the kernel may have no IPv6
		return nil, err
	}
	for _, socket := range append(v4, v6...) {
		if socket.St != unix.BPF_TCP_LISTEN {
			continue
		}
		all = append(all, Listener{
			Address: net.JoinHostPort(socket.LocalAddr.String(), strconv.FormatUint(socket.LocalPort, 10)),
			Target:  fmt.Sprintf("socket:[%d]", socket.Inode),
			UID:     int(socket.UID),
		})
	}
	return all, nil
}
