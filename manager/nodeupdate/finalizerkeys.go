package nodeupdate

import (
	"context"
	"errors"
	"fmt"
	"time"

	"roundtable/fsm"
	"roundtable/logkey"
	"roundtable/node"
)

// othersKeys maps the other members' public finalizer keys to their owners; nil if there are none.
func othersKeys(s *fsm.State, me string) map[string]string {
	var keys map[string]string
	for id, m := range s.Members {
		if id == me {
			continue
		}
		for _, key := range m.Finalizers {
			if keys == nil {
				keys = map[string]string{}
			}
			keys[key] = id
		}
	}
	return keys
}

// checkKeys rejects keys that belong to another member's node, because even a paused node votes, and two nodes that
// share a key cast conflicting votes.
func (k configIndex) checkKeys(keys []string) error {
	for _, key := range keys {
		if id, ok := k.Others[key]; ok {
			return &node.ConfigError{
				Key: "signature-provider", Text: fmt.Sprintf("%s is the finalizer key of %s, too", key, id),
				Hint: "give each node its own finalizer key: a paused node still votes",
			}
		}
	}
	return nil
}

// Clash is called when the cluster rejects this member's record for using another member's finalizer key, which can
// happen if the node started before the cluster's state was known. It reports whether it found the duplicate key, and
// if so stops the node. A new rollout or template resolves the conflict.
func (u *Updater) Clash(s *fsm.State) bool {
	u.follow(s)
	u.mu.Lock()
	defer u.mu.Unlock()
	err := u.configs.checkKeys(*u.finalizers.Load())
	if err == nil {
		return false
	}
	u.reportNotStarted(err)
	select {
	case u.keyConflict <- struct{}{}:
	default:
	}
	return true
}

// lockPollInterval is how often guardKeys checks whether an operation has released the node.
const lockPollInterval = 100 * time.Millisecond

// guardKeys stops a node that must not vote with its key, until ctx ends. It has its own goroutine, and does not wait
// for Node.Changing, because the node votes meanwhile. Only the order to start again waits for that lock. Prepare then
// holds the node back, and reports why, until the problem is resolved.
func (u *Updater) guardKeys(ctx context.Context) {
	var startDue <-chan time.Time // nil unless the node is waiting for that order
	for {
		mustStart := false
		select {
		case <-ctx.Done():
			return
		case <-u.keyConflict:
			mustStart = u.stopForKey(ctx)
		case <-u.noVoteRecord:
			mustStart = u.stopUnrecorded(ctx)
		case <-startDue:
			startDue = nil
			mustStart = true
		}
		if mustStart && !u.orderStartIfFree() {
			startDue = time.After(lockPollInterval)
		}
	}
}

// orderStartIfFree asks the node to start unless an operation is changing it, and reports whether it did.
func (u *Updater) orderStartIfFree() bool {
	if !u.Node.Changing.TryLock() {
		return false
	}
	defer u.Node.Changing.Unlock()
	u.Node.OrderStart()
	return true
}

// keyProblem returns why the node must not vote with the keys of its last start: another member also has one of them,
// or safety.dat is lost.
func (u *Updater) keyProblem() error {
	u.mu.Lock()
	defer u.mu.Unlock()
	keys := u.Finalizers()
	if err := u.configs.checkKeys(keys); err != nil {
		return err
	}
	if lost, _ := u.votes.lostReason(u.voteLayout(), keys); lost != "" {
		return errors.New(lost)
	}
	return nil
}

// stopForKey stops the node if it has a keyProblem, and waits for its exit. It reports whether it asked for a stop.
func (u *Updater) stopForKey(ctx context.Context) (asked bool) {
	for ctx.Err() == nil {
		problem := u.keyProblem()
		if problem == nil {
			break
		}
		asked = true
		err := u.Node.Supervisor.Stop(ctx)
		if errors.Is(err, node.ErrOvertaken) { // by an operation's start, which leaves a running node alone
			continue
		}
		if err != nil {
			u.Log.Warn("the node was not stopped", logkey.Err, err)
		} else {
			u.Log.Error("the node is stopped", logkey.Reason, reason(problem))
		}
		break
	}
	return asked
}

// explainOvertaken replaces the error of a start that stopForKey has interrupted by the reason for that stop.
func (u *Updater) explainOvertaken(err error) error {
	if !errors.Is(err, node.ErrOvertaken) {
		return err
	}
	if problem := u.keyProblem(); problem != nil {
		return fmt.Errorf("the node was stopped again: %w", problem)
	}
	return err
}
