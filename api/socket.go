package api

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"syscall"

	"roundtable/internal/hint"
	"roundtable/internal/pace"
)

// ListenLocal listens on a manager's local socket. A client that can open it owns the manager's home, and so needs no
// token. ListenLocal removes a stale socket, so the caller must hold the home's lock.
func ListenLocal(path string) (net.Listener, error) {
	switch info, err := os.Lstat(path); {
	case err == nil && info.Mode().Type() != os.ModeSocket:
		return nil, hint.With(fmt.Errorf("api: %s exists and is not a socket", path), "move it away")
	case err == nil:
		if err := os.Remove(path); err != nil {
			return nil, fmt.Errorf("api: remove the old socket: %w", err)
		}
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		return nil, hint.With(fmt.Errorf("api: local socket: %w", err), "use a home with a short path")
	}
	if err := os.Chmod(path, 0o600); err != nil { // withLocalUser rejects other users who connect before this
		return nil, fmt.Errorf("api: local socket: %w", errors.Join(err, l.Close()))
	}
	return pace.Listener(l), nil
}

type localUserKey struct{}

// localUser returns the client's uid if the request came through the local socket.
func localUser(r *http.Request) (uid uint32, ok bool) {
	uid, ok = r.Context().Value(localUserKey{}).(uint32)
	return uid, ok
}

// withLocalUser records the uid of a unix socket's client, and closes the connection unless the client is root or this
// process's user.
func withLocalUser(ctx context.Context, c net.Conn) context.Context {
	if paced, ok := c.(*pace.Conn); ok {
		c = paced.Conn
	}
	u, ok := c.(*net.UnixConn)
	if !ok {
		return ctx
	}
	uid, err := peerUser(u)
	if err != nil || (uid != 0 && int(uid) != os.Geteuid()) {
		c.Close()
		return ctx
	}
	return context.WithValue(ctx, localUserKey{}, uid)
}

func peerUser(c *net.UnixConn) (uid uint32, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return 0, err
	}
	var failed error
	if err := raw.Control(func(fd uintptr) {
		cred, err := syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
		failed = err
		if err == nil {
			uid = cred.Uid
		}
	}); err != nil {
		return 0, err
	}
	return uid, failed
}
