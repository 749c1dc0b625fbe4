package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"roundtable/fsm"
)

// TestVirtualRemoveSelf: a member that is asked to remove itself reports success, although the removal closes its streams.
func TestVirtualRemoveSelf(t *testing.T) {
	for _, leader := range []string{"m1", "m2"} {
		virtual(t, 3, func(w *world) error {
			if err := errors.Join(w.leads(leader), w.remove("m2", "m2")); err != nil {
				return err
			}
			if s, _ := w.members[w.leader()].View(); s.Banned["m2"] == 0 {
				return errors.New("m2 is not removed")
			}
			return nil
		})
	}
}

// TestVirtualReplacedLeader: a member catches up through the part of the log in which the current leader was removed.
func TestVirtualReplacedLeader(t *testing.T) {
	virtual(t, 3, func(w *world) error {
		if err := errors.Join(w.leads("m1"), w.remove("m1", "m2"), w.crash("m2")); err != nil {
			return err
		}
		for i := range 200 { // several append requests
			if err := w.propose("m1", fmt.Sprint(i)); err != nil {
				return err
			}
		}
		invite := fsm.Invite{ID: "i1", Member: "m2", Hash: strings.Repeat("0", 64), Expires: time.Now().Add(time.Hour).UnixMilli()}
		for _, cmd := range []fsm.Command{fsm.PutInvite{Invite: invite}, fsm.UseInvite{ID: "i1", Hash: invite.Hash, Member: "m2"}} {
			if _, err := w.members["m1"].Propose(context.Background(), cmd, ""); err != nil {
				return err
			}
		}
		if err := w.emptied("m2"); err != nil {
			return err
		}
		if err := w.until("m2 votes again", func() bool { return w.recorded("m2") && w.suffrage("m2") == "voter" }); err != nil {
			return err
		}
		if err := errors.Join(w.leads("m2"), w.crash("m3"), w.emptied("m3")); err != nil {
			return err
		}
		return w.equal()
	})
}
