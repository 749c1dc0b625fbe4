package fsm

import (
	"errors"
	"strings"
	"testing"
)

func asReader(m Member) PutMember {
	m.Reader, m.Firehose = true, m.ID+":10015"
	return PutMember{m}
}

func TestAReaderNeverGetsTheLease(t *testing.T) {
	s := must(t, leased(t), asReader(member("b", 1)))
	l := s.Lease
	for _, c := range []Command{
		grantOf(l.Epoch+1, "b", inc("b", 1), l.Last+1, l.Last+4, ""),
		Transfer{
			Epoch: l.Epoch, Incarnation: l.Incarnation, Signed: l.Last,
			To: "b", ToIncarnation: inc("b", 1), Last: l.Last + 4,
		},
		vacantHandoff("b"),
		planHandoff("b"),
	} {
		if _, r := s.Apply(stamp(s, c)); !errors.Is(r.Err, ErrHolder) || !strings.Contains(r.Err.Error(), "is a reader") {
			t.Errorf("%s: got %v, want ErrHolder saying that b is a reader", c.Kind(), r.Err)
		}
	}
}

func TestAReaderHasANodeAndNoFinalizerKey(t *testing.T) {
	s := withoutLease(t)
	witness, voter := member("r", 0), member("r", 0)
	witness.Witness, voter.Finalizers = true, []string{"PUB_BLS_r"}
	for _, m := range []Member{witness, voter} {
		if _, r := s.Apply(stamp(s, asReader(m))); !errors.Is(r.Err, ErrMemberBad) {
			t.Errorf("%+v: got %v, want %v", m, r.Err, ErrMemberBad)
		}
	}
}

func TestAReaderWaitsForOlderMembers(t *testing.T) {
	older := member("a", 0)
	older.EntryVersion = 5
	s := must(t, New(), PutMember{older})
	if err := s.CheckAllCanDecode(asReader(member("r", 0))); !errors.Is(err, ErrNotYet) {
		t.Errorf("a reader: %v", err)
	}
	if err := s.CheckAllCanDecode(PutMember{member("b", 0)}); err != nil {
		t.Errorf("another member: %v", err)
	}
}
