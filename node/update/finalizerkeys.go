package update

import (
	"context"
	"errors"
	"fmt"

	"roundtable/fsm"
	"roundtable/internal/logkey"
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

// guardKeys stops a node that must not vote with its key, until ctx ends. It has its own goroutine, because the node
// votes for as long as the stop waits.
func (u *Updater) guardKeys(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-u.keyConflict:
			u.stopForKey(ctx)
		case <-u.noVoteRecord:
			u.stopUnrecorded(ctx)
		}
	}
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

// stopForKey ends the node's run if it has a keyProblem, and waits for that. Until the problem is resolved, Prepare
// refuses the next start and reports why. It needs no Node.Changing, since it starts no node that was told to stop.
func (u *Updater) stopForKey(ctx context.Context) {
	st, changed := u.Node.Supervisor.Watch()
	isRunning := func(st node.Status) bool { return st.PID != 0 || st.State == node.StateStarting }
	problem := u.keyProblem()
	if problem == nil || !isRunning(st) {
		return
	}
	for run := st.Starts; st.Starts == run && isRunning(st); st, changed = u.Node.Supervisor.Watch() {
		if st.PID != 0 && u.keyProblem() == nil { // it was resolved before this process started
			return
		}
		u.Node.Supervisor.Cycle() // again at each change, since it does nothing before there is a process
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
	u.Log.Error("the node is stopped", logkey.Reason, reason(problem))
}
