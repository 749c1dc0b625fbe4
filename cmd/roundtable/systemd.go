package main

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"roundtable/internal/clock"
)

// service is the part of manager.Live that provides the health check and status line.
type service interface {
	Check(ctx context.Context) error
	Line() string
}

// statusInterval is how often the status line is checked for changes.
const statusInterval = time.Second

// notifier sends sd_notify(3) messages.
type notifier func(text string)

func (n notifier) send(format string, args ...any) { n(fmt.Sprintf(format, args...)) }

// stopping reports that the manager is stopping, and extends the unit's stop timeout to cover a handoff and an
// unresponsive node.
func (n notifier) stopping(bound time.Duration) {
	n.send("%s\nSTATUS=stopping: handing production over, then stopping the node\nEXTEND_TIMEOUT_USEC=%d",
		daemon.SdNotifyStopping, bound.Microseconds())
}

// extendStopInterval is how often the stop timeout is extended. It is well below the shortest extension.
const extendStopInterval = 10 * time.Second

// extendStop keeps extending the stop timeout until ctx is done, because a node that is still writing its state may
// take up to node.stop_limit to exit.
func (n notifier) extendStop(ctx context.Context, every time.Duration, bound func() time.Duration) {
	for clock.Sleep(ctx, every) == nil {
		n.send("%s\nEXTEND_TIMEOUT_USEC=%d", daemon.SdNotifyWatchdog, bound().Microseconds())
	}
}

// running reports readiness, then sends status changes and watchdog pings until ctx is done.
func (n notifier) running(ctx context.Context, log *slog.Logger, s service) {
	line := s.Line()
	n.send("%s\nSTATUS=%s", daemon.SdNotifyReady, line)
	watched := make(chan struct{})
	go func() {
		defer close(watched)
		n.watchdog(ctx, log, s)
	}()
	defer func() { <-watched }()
	for clock.Sleep(ctx, clock.NextTick(statusInterval)) == nil {
		if now := s.Line(); now != line {
			line = now
			n.send("STATUS=%s", line)
		}
	}
}

// watchdog pings the keeper four times per interval while the health check passes. If the check fails or
// hangs, the keeper replaces the process.
func (n notifier) watchdog(ctx context.Context, log *slog.Logger, s service) {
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
			n.send(daemon.SdNotifyWatchdog)
		case !failing:
			failing = true
			log.Error("health check failed, so the watchdog is not pinged", "err", err, "killed_in", interval)
		}
	}
}
