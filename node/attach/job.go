package attach

import (
	"context"
	"errors"
	"time"
)

// job is a start or stop command that runs in the background while its effect is monitored. It may hang, and its exit
// status may be misleading.
type job struct {
	kill  context.CancelFunc // kills the command and its children
	done  chan struct{}
	err   error     // valid after done
	ended time.Time // valid after done
}

// launch starts a job. Only job.kill stops it; canceling ctx does not, because a node must outlive the command that
// started it.
func (s *Steps) launch(ctx context.Context, run func(context.Context) error) *job {
	ctx, kill := context.WithCancel(context.WithoutCancel(ctx))
	j := &job{kill: kill, done: make(chan struct{})}
	go func() {
		defer close(j.done)
		j.err = run(ctx)
		j.ended = s.Now()
	}()
	return j
}

func (j *job) finished() bool {
	select {
	case <-j.done:
		return true
	default:
		return false
	}
}

// wait returns the command's error, or one of its own after the limit.
func (j *job) wait(limit time.Duration) error {
	select {
	case <-j.done:
		return j.err
	case <-time.After(limit):
		return errors.New("the command has not returned")
	}
}

// finishedFor reports whether the command exited at least d ago.
func (j *job) finishedFor(d time.Duration, now time.Time) bool {
	return j.finished() && now.Sub(j.ended) >= d
}

// annotate adds the command's error, if any, to an observed failure.
func (j *job) annotate(err error) error {
	if j.finished() {
		return errors.Join(err, j.err)
	}
	return err
}

// finishStop gives a stop command time to clean up after its target exits, and then kills the command. If left running,
// a command that matches by process name would wait for the next nodeos, or kill it.
func (s *Steps) finishStop(j *job, grace time.Duration) {
	defer j.kill()
	select {
	case <-j.done:
		if j.err != nil {
			s.Say("the stop command worked, but reported an error: %v", j.err)
		}
	case <-time.After(grace):
		s.Say("the stop command worked, but did not return: killing it")
		j.kill()
		select {
		case <-j.done:
		case <-time.After(time.Second):
		}
	}
}

// stopGracePeriod returns the time limit for finishStop. A script gets a fraction of the gap between our windows.
// A unit and a container get longer, because they must have stopped before they can start again.
func (m *move) stopGracePeriod(script bool) time.Duration {
	if !script {
		return time.Minute
	}
	return min(max(m.round.gap()/4, 2*time.Second), 10*time.Second)
}
