package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/cluster"
	"roundtable/fsm"
)

// TestVirtualActor: the history names who requested a change, whether it went to the leader or to another member.
func TestVirtualActor(t *testing.T) {
	virtual(t, 12, func(w *world) error {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		ctx = cluster.WithActor(ctx, "token:alice")
		actors := func() string { // of the lines about a subject of ours, from the newest state
			s, _ := w.members[w.leader()].View()
			var list []string
			for _, e := range s.History {
				if strings.HasPrefix(e.Kind, "alarm.") || e.Kind == "leader.transferred" || e.Kind == "member.removed" || e.Kind == "token.created" {
					list = append(list, e.Actor)
				}
			}
			return strings.Join(list, ",")
		}
		raise := func(asked string) error {
			_, err := w.members[asked].Propose(ctx, fsm.RaiseAlarm{Name: "test"}, "")
			return err
		}
		token := fsm.PutToken{Token: fsm.Token{ID: "t1", Name: "alice", Role: fsm.RoleAdmin, Hash: strings.Repeat("a", 64)}}
		if err := errors.Join(w.put("m1"), w.put("m2"), w.put("m3")); err != nil {
			return err
		}
		if _, err := w.members["m2"].Propose(ctx, token, ""); err != nil {
			return err
		}
		if err := errors.Join(raise("m1"), raise("m2"), raise("m3")); err != nil {
			return err
		}
		to := w.other(w.leader())
		if err := w.members[w.other(to)].TransferLeadership(ctx, to); err != nil {
			return err
		}
		gone := w.other(to)
		if err := w.members[w.other(to, gone)].Remove(ctx, gone); err != nil {
			return err
		}
		if got := actors(); got != strings.Repeat(",token:alice", 6)[1:] {
			return fmt.Errorf("actors %q", got)
		}
		return nil
	})
}
