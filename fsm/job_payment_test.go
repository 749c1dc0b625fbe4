package fsm

import (
	"errors"
	"fmt"
	"testing"
)

func withData(data string) func(*JobSpec) { return func(j *JobSpec) { j.Action.Data = data } }

func named(id string) func(*JobSpec) { return func(j *JobSpec) { j.ID = id } }

func TestAPaymentIsKnownByWhatItDoes(t *testing.T) {
	const data = `{"from":"bp","n":5,"quantity":"1.0000 EOS","to":"al"}`
	payment := paymentIDOf(Job{Spec: actionJob(withData(data))})
	for name, tc := range map[string]struct {
		change func(*JobSpec)
		same   bool
	}{
		"name":               {named("other"), true},
		"key file":           {func(j *JobSpec) { j.Action.KeyFile = "new.key" }, true},
		"not_yet":            {func(j *JobSpec) { j.Action.NotYet = []string{"later"} }, true},
		"order of keys":      {withData(`{"to":"al", "quantity":"1.0000 EOS", "n":5, "from":"\u0062p"}`), true},
		"number as a string": {withData(`{"from":"bp","n":"5","quantity":"1.0000 EOS","to":"al"}`), true},
		"zeros and spaces":   {withData(`{"from":"bp","n":5.0,"quantity":"01.0000  EOS","to":"al"}`), true},
		"list of values":     {withData(`["bp","al","1.0000 EOS",5]`), true},
		"amount":             {withData(`{"from":"bp","n":5,"quantity":"10.0000 EOS","to":"al"}`), false},
		"number":             {withData(`{"from":"bp","n":50,"quantity":"1.0000 EOS","to":"al"}`), false},
		"direction":          {withData(`{"from":"al","n":5,"quantity":"1.0000 EOS","to":"bp"}`), false},
		"contract":           {func(j *JobSpec) { j.Action.Account = "other" }, false},
		"permission":         {func(j *JobSpec) { j.Action.Permission = "other" }, false},
		"a second action":    {func(j *JobSpec) { j.MoreActions = []ActionSpec{j.Action} }, false},
	} {
		changed := paymentIDOf(Job{Spec: actionJob(withData(data), tc.change)})
		if got := payment.sameActions(changed); got != tc.same {
			t.Errorf("%s: the same payment is %v, want %v", name, got, tc.same)
		}
	}
}

func TestTheStateRefusesAPaymentUnderASecondName(t *testing.T) {
	monthly := scheduled(JobSchedule{After: 30 * 24 * hour})
	s := walkJob(t, leased(t), putJob(monthly), putJob(monthly, named("copy")), fireJob())
	expectRefusal := func(when string) {
		t.Helper()
		fire := FireJob{ID: "copy", Revision: s.Jobs["copy"].Revision, Firing: 1}
		_, r := s.Apply(Entry{Index: s.Index + 1, At: int64(s.Index+1) * 1000, By: "a", Command: fire})
		if !errors.Is(r.Err, ErrJobStale) {
			t.Errorf("%s: got %v, want %v", when, r.Err, ErrJobStale)
		}
	}
	expectRefusal("during the firing")
	s = walkJob(t, s, signTx("1"), succeed)
	expectRefusal("after the success")
	s = must(t, s, RemoveJob{ID: "j"})
	expectRefusal("after the removal")
}

func TestARenamedPaymentInheritsTheDoubt(t *testing.T) {
	put := putJob(scheduled(JobSchedule{After: 1000}))
	s := walkJob(t, leased(t), put, as(ConfirmLog{Outage: true}), as(RemoveJob{ID: "j"}), put, fireJob())
	if j := s.Jobs["j"]; !j.NeedsProof() {
		t.Errorf("it may sign without proof: %+v", j)
	}
}

func TestFormerPaymentsAreBoundedAndKeepThoseStillNeeded(t *testing.T) {
	payAndRemove := func(s *State, n int, interval int64) *State {
		put := putJob(scheduled(JobSchedule{After: interval}), withData(fmt.Sprintf(`{"n":%d}`, n)))
		return walkJob(t, s, put, fireJob(), signTx("1"), succeed, as(RemoveJob{ID: "j"}))
	}
	const month = 30 * 24 * hour
	s := payAndRemove(leased(t), 0, month)
	for n := 1; n <= 2*maxFormerPayments; n++ {
		s = payAndRemove(s, n, 1000)
	}
	if len(s.FormerPayments) != maxFormerPayments {
		t.Errorf("%d payments are kept, want %d", len(s.FormerPayments), maxFormerPayments)
	}
	s = walkJob(t, s, putJob(scheduled(JobSchedule{After: month}), withData(`{"n":0}`)))
	if s.Jobs["j"].Succeeded == 0 {
		t.Error("the monthly payment was forgotten")
	}
}
