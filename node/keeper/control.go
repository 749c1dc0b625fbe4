package keeper

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"roundtable/internal/logkey"
	"roundtable/internal/netutil"
)

// socketName is the keeper's socket in the home. Each connection carries one request and one Status.
const socketName = "run.sock"

var errStopping = errors.New("the service is stopping")

type request struct {
	Reload bool `json:"reload"`
	answer chan Status
}

// Status is a keeper's answer.
type Status struct {
	Restarts int    `json:"restarts"` // managers that exited unexpectedly
	Exits    []Exit `json:"exits"`    // the most recent of those exits, oldest first
	Error    string `json:"error,omitempty"`

	Crashed []time.Time `json:"crashed,omitempty"` // the times of Exits; omitted by older keepers
}

func (s *Status) record(e Exit) {
	const kept = 64
	s.Restarts++
	s.Exits = append(s.Exits[max(0, len(s.Exits)+1-kept):], e)
	s.Crashed = append(s.Crashed[max(0, len(s.Crashed)+1-kept):], time.Now())
}

// Inspect returns the status of the keeper of a home. A keeper only responds after its first manager has become ready.
func Inspect(home string) (Status, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	return sendRequest(ctx, home, request{})
}

// HasSocket reports whether a keeper has used a folder as its home, and has not stopped cleanly since. On error it
// says no: a reload, which asks through that socket, could not have begun.
func HasSocket(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, socketName))
	return err == nil
}

// Reload replaces the manager of a home with the installed binary, and returns when the new manager is ready.
func Reload(ctx context.Context, home string) error {
	_, err := sendRequest(ctx, home, request{Reload: true})
	return err
}

func sendRequest(ctx context.Context, home string, r request) (s Status, err error) {
	c, err := new(net.Dialer).DialContext(ctx, "unix", filepath.Join(home, socketName))
	if err != nil {
		return s, fmt.Errorf("cannot reach the keeper: %w", err)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	if err := errors.Join(json.NewEncoder(c).Encode(r), json.NewDecoder(c).Decode(&s)); err != nil {
		return s, fmt.Errorf("no response from the keeper: %w", cmp.Or(ctx.Err(), err))
	}
	if s.Error != "" {
		return s, errors.New(s.Error)
	}
	return s, nil
}

func (k *keeper) listen() {
	path := filepath.Join(k.Home, socketName)
	_ = os.Remove(path) // left by a killed keeper
	mask := syscall.Umask(0o177)
	l, err := new(net.ListenConfig).Listen(context.Background(), "unix", path)
	syscall.Umask(mask)
	if err != nil {
		k.Log.Warn("roundtable reload will not work", logkey.Err, err)
		return
	}
	l = netutil.RetryingListener(l, k.Log)
	k.listener = l
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go k.answer(c)
		}
	}()
}

func (k *keeper) answer(c net.Conn) {
	defer c.Close()
	r := request{answer: make(chan Status, 1)}
	_ = c.SetReadDeadline(time.Now().Add(5 * time.Second))
	err := json.NewDecoder(io.LimitReader(c, 4096)).Decode(&r)
	if err == nil && r.Reload {
		err = k.checkInstalled()
	}
	if err != nil {
		r.answer <- Status{Error: err.Error()}
	} else {
		k.requests <- r
	}
	_ = json.NewEncoder(c).Encode(<-r.answer) // the client may have given up
}

func (k *keeper) serve(r request) {
	switch {
	case !r.Reload:
		r.answer <- k.status
	case k.stopping:
		r.answer <- Status{Error: errStopping.Error()}
	case k.reloadReply != nil || k.manager == nil || !k.manager.ready:
		r.answer <- Status{Error: "the manager is already being replaced"}
	default:
		k.Log.Info("reloading the manager", "program", k.program)
		k.reloadReply = r.answer
		k.manager.reloading = true
		_ = k.manager.Signal(SignalReload)
		k.expectPing()
	}
}

// answerReload responds to the pending reload request, if there is one.
func (k *keeper) answerReload(err error) {
	if k.reloadReply == nil {
		return
	}
	s := k.status
	if err != nil {
		s.Error = err.Error()
	}
	k.reloadReply <- s
	k.reloadReply = nil
}
