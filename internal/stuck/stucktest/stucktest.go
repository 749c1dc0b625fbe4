// Package stucktest mounts a file system that hangs, for tests.
package stucktest

import (
	"encoding/binary"
	"fmt"
	"os"
	"sync"
	"testing"

	"golang.org/x/sys/unix"
)

// Mount covers dir with a FUSE file system that accepts requests and never answers them. Not even SIGKILL ends a
// process that waits for it. The mount is removed, and all waiting calls fail, at release or at the end of the test.
// Mount skips the test if it is short, or if this user cannot mount.
func Mount(t *testing.T, dir string) (release func()) {
	t.Helper()
	if testing.Short() {
		t.Skip("waits for a file system that hangs")
	}
	fd, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		t.Skipf("this user may not use FUSE: %v", err)
	}
	options := fmt.Sprintf("fd=%d,rootmode=40000,user_id=%d,group_id=%d", fd, os.Getuid(), os.Getgid())
	if err := unix.Mount("share", dir, "fuse", 0, options); err != nil {
		_ = unix.Close(fd)
		t.Skipf("this user may not mount: %v", err)
	}
	device := os.NewFile(uintptr(fd), "/dev/fuse")
	go swallowRequests(device)
	release = sync.OnceFunc(func() {
		if err := unix.Unmount(dir, unix.MNT_FORCE|unix.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
		_ = device.Close()
	})
	t.Cleanup(release)
	return release
}

// swallowRequests answers only the handshake. The kernel lets a signal end a request only until it has been read.
func swallowRequests(device *os.File) {
	const (
		opInit       = 26
		major, minor = 7, 22
		replySize    = 40
	)
	order := binary.NativeEndian
	request := make([]byte, 1<<20)
	for {
		if _, err := device.Read(request); err != nil {
			return
		}
		if order.Uint32(request[4:]) != opInit {
			continue
		}
		reply := make([]byte, replySize)
		order.PutUint32(reply, replySize)
		copy(reply[8:16], request[8:16]) // the request's id
		order.PutUint32(reply[16:], major)
		order.PutUint32(reply[20:], minor)
		_, _ = device.Write(reply) // if this fails, the file system hangs all the same
	}
}
