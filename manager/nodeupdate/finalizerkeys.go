package nodeupdate

import (
	"context"
	"errors"
	"fmt"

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

// stopForKey stops a node that must not vote with its key, because another member also has the key or safety.dat is
// lost. Until that is resolved, Prepare refuses to start the node and reports why.
func (u *Updater) stopForKey(ctx context.Context) {
	u.mu.Lock()
	keys := u.Finalizers()
	err := u.configs.checkKeys(keys)
	if lost, _ := u.votes.lostReason(u.voteLayout(), keys); err == nil && lost != "" {
		err = errors.New(lost)
	}
	u.mu.Unlock()
	if err == nil {
		return // already stopped
	}
	u.Log.Error("the node is stopped", logkey.Reason, reason(err))
	if !u.Node.Changing.TryLock() { // an operation will try to restart the node, and Prepare will refuse
		return
	}
	defer u.Node.Changing.Unlock()
	if err := u.Node.Supervisor.Stop(ctx); err != nil {
		u.Log.Warn("the node was not stopped", logkey.Err, err)
	}
	u.Node.OrderStart()
}
