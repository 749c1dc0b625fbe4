package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"roundtable/fsm"
)

// knownLease returns the lease by which the holder would sign.
func (w *leasedWorld) knownLease() fsm.Lease {
	s, _ := w.members["m2"].View()
	answer, _ := w.members["m2"].AnsweredLease()
	return fsm.ExtendByLeaseAnswer(s.Lease, answer)
}

// setEntryVersion records every member with an entry version.
func (w *leasedWorld) setEntryVersion(version uint32) error {
	s, _ := w.members["m1"].View()
	for _, id := range w.ids {
		record := s.Members[id]
		record.EntryVersion = version
		if _, err := w.members[id].Propose(context.Background(), fsm.PutMember{Member: record}, ""); err != nil {
			return err
		}
	}
	return w.arrange()
}

// extendBesideStalls has the holder ask for one more slot while some disks hang, and checks what the answer showed.
func (w *leasedWorld) extendBesideStalls(wantAnswered bool, stalled ...string) error {
	for _, id := range stalled {
		w.stall(id, 2*time.Second)
	}
	holder := w.members["m2"]
	before, _ := holder.View()
	extend := fsm.Extend{Epoch: 1, Incarnation: before.Lease.Incarnation, Last: before.Lease.Last + 1}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	err := holder.Insist(ctx, extend, time.Minute)
	if s, _ := holder.View(); s.Lease != before.Lease {
		return errors.New("the holder has applied the extension, although its disk hangs")
	}
	answer, _ := holder.AnsweredLease()
	if answered := answer.Last == extend.Last; answered != wantAnswered || (err == nil) != wantAnswered {
		return errors.Join(fmt.Errorf("got the answer %+v, want it extended: %v", answer, wantAnswered), err)
	}
	return nil
}

func TestVirtualAnAnswerDoesNotWaitForTheHoldersDisk(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		return errors.Join(w.setEntryVersion(fsm.EntryVersion), w.extendBesideStalls(true, "m2"))
	})
}

func TestVirtualAnUncommittedExtensionIsNotAnswered(t *testing.T) {
	leased(t, 3, func(w *leasedWorld) error {
		if err := w.setEntryVersion(fsm.EntryVersion); err != nil {
			return err
		}
		before := w.knownLease()
		tooFar := fsm.Extend{Epoch: 1, Incarnation: before.Incarnation, Last: before.Last + fsm.MaxLease + 1}
		err := w.members["m2"].Insist(context.Background(), tooFar, time.Minute)
		if got := w.knownLease(); !errors.Is(err, fsm.ErrRange) || got != before {
			return fmt.Errorf("got the lease %+v and the error %w, want %+v and a refusal", got, err, before)
		}
		return w.extendBesideStalls(false, "m2", "m3") // no majority can write
	})
}
