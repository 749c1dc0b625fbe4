package fsm

import "testing"

func TestAnAnswerOnlyExtendsTheAppliedLease(t *testing.T) {
	open := Lease{Epoch: 3, Holder: "a", Incarnation: "one", First: 10, Last: 12}
	released, extended := open, open
	released.Released, extended.Last = true, 14
	answer := func(change func(*Lease)) Lease {
		l := extended
		change(&l)
		return l
	}
	for name, c := range map[string]struct{ applied, answer, want Lease }{
		"an extension":        {open, extended, extended},
		"no answer yet":       {open, Lease{}, open},
		"a late answer":       {extended, open, extended},
		"a later epoch":       {open, answer(func(l *Lease) { l.Epoch++ }), open},
		"an earlier epoch":    {open, answer(func(l *Lease) { l.Epoch-- }), open},
		"another process":     {open, answer(func(l *Lease) { l.Incarnation = "two" }), open},
		"a released answer":   {open, answer(func(l *Lease) { l.Released = true }), open},
		"an applied release":  {released, extended, released},
		"no lease is applied": {Lease{}, extended, Lease{}},
	} {
		if got := ExtendByLeaseAnswer(c.applied, c.answer); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
