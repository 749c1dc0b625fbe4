package main

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"roundtable/clock"
)

// service is a running manager, as systemd needs to see it (manager.Live).
type service interface {
	Check(ctx context.Context) error
	Line() string
}

// statusEvery is how often the status line is checked for changes.
const statusEvery = time.Second

// sdNotify sends a message to the service manager, if there is one. Errors are ignored.
func sdNotify(format string, args ...any) {
	_, _ = daemon.SdNotify(false, fmt.Sprintf(format, args...))
}

// notifyStopping reports that the manager is stopping, and extends the unit's stop timeout to cover a handoff and an
// unresponsive node.
func notifyStopping(bound time.Duration) {
	sdNotify("%s\nSTATUS=stopping: handing production over, then stopping the node\nEXTEND_TIMEOUT_USEC=%d",
		daemon.SdNotifyStopping, bound.Microseconds())
}

// extendEvery is how often the stop timeout is extended. It is well below the shortest extension.
const extendEvery = 10 * time.Second

// notifyClosing keeps extending the stop timeout until ctx ends, because a node that writes a large state is waited for
// as long as it makes progress (node.stop_limit).
func notifyClosing(ctx context.Context, every time.Duration, bound func() time.Duration) {
	notifyStopping(bound())
	for clock.Sleep(ctx, every) == nil {
		sdNotify("%s\nEXTEND_TIMEOUT_USEC=%d", daemon.SdNotifyWatchdog, bound().Microseconds())
	}
}

// notifyRunning reports readiness, then sends status changes and watchdog pings until ctx ends.
func notifyRunning(ctx context.Context, log *slog.Logger, s service) {
	line := s.Line()
	if sent, _ := daemon.SdNotify(false, daemon.SdNotifyReady+"\nSTATUS="+line); !sent {
		return
	}
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		watchdog(ctx, log, s)
	}()
	defer func() { <-watched }()
	for clock.Sleep(ctx, clock.NextTick(statusEvery)) == nil {
		if now := s.Line(); now != line {
			line = now
			sdNotify("STATUS=%s", line)
		}
	}
}

// watchdog pings the service manager four times per interval while the health check passes. If the check fails or
// hangs, the service manager restarts the process.
func watchdog(ctx context.Context, log *slog.Logger, s service) {
	interval, err := daemon.SdWatchdogEnabled(false)
	if err != nil || interval == 0 {
		if err != nil {
			log.Warn("watchdog disabled: invalid interval", "err", err)
		}
		return
	}
	timer := time.NewTimer(0)
	defer timer.Stop()
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		timer.Reset(interval / 4)
		err := s.Check(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			failing = false
			sdNotify(daemon.SdNotifyWatchdog)
		case !failing:
			failing = true
			log.Error("health check failed, so the watchdog is not pinged", "err", err, "killed_in", interval)
		}
	}
}
