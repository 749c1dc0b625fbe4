package security

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/test/kit"
)

const year = 365 * 24 * time.Hour

func clockShiftedBy(offset time.Duration) func() time.Time {
	return func() time.Time { return time.Now().Add(offset) }
}

// renewWithClock renews the certificate of a member that has the CA's key, with a clock that is off.
func renewWithClock(t *testing.T, f Files, offset time.Duration) {
	t.Helper()
	k := must(Open(Config{Files: f, Member: "m1", Now: clockShiftedBy(offset)}))(t)
	if err := k.Renew(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func TestACertificateFromAWrongClockIsRenewed(t *testing.T) {
	admitted := time.Now().Add(-time.Hour).UnixMilli()
	for name, offset := range map[string]time.Duration{
		"a year ahead": year, "a year behind": -year, "behind the member's admission": -24 * time.Hour,
	} {
		t.Run(name, func(t *testing.T) {
			f := founder(t, must(NewCA("t", time.Now().Add(-2*year)))(t), "m1", MemberLife)
			renewWithClock(t, f, offset)
			k := must(Open(Config{Files: f, Member: "m1", Renew: true}))(t)
			k.Know(func(string) int64 { return admitted })
			run(t, k)
			kit.AwaitTrue(t, patience, "a certificate of today", func() bool {
				s := k.Status()
				return time.Since(s.NotBefore).Abs() < time.Hour && s.Problem == ""
			})
		})
	}
}

func TestAnotherMembersCertificateIsRefusedWhateverItsDate(t *testing.T) {
	f := founder(t, must(NewCA("t", time.Now()))(t), "m1", MemberLife)
	for _, offset := range []time.Duration{-year, year} {
		if _, err := Open(Config{Files: f, Member: "m2", Now: clockShiftedBy(offset)}); err == nil {
			t.Errorf("with a clock that is off by %v, m2 opened the certificate of m1", offset)
		}
	}
}

func TestAnIssuerWhoseClockIsBehindReplacesNothing(t *testing.T) {
	ca := must(NewCA("t", time.Now().Add(-year)))(t)
	f := InHome(t.TempDir())
	issue(t, f, ca, "m2", MemberLife)
	ask := func(_ context.Context, request []byte) (Issued, error) {
		cert, err := ca.Sign(request, "m2", MemberLife, time.Now().Add(-24*time.Hour))
		return Issued{Cert: cert}, err
	}
	k := must(Open(Config{Files: f, Member: "m2", Ask: ask}))(t)
	k.Know(func(string) int64 { return time.Now().Add(-time.Hour).UnixMilli() })
	if err := k.Renew(t.Context()); !errors.Is(err, errIssuerBehind) {
		t.Errorf("got %v, want %v", err, errIssuerBehind)
	}
}

func TestAMemberWithoutTheCAKeyConnectsAfterAllClocksWereAhead(t *testing.T) {
	ca := must(NewCA("t", time.Now()))(t)
	f := InHome(t.TempDir())
	issue(t, f, ca, "m2", MemberLife)
	ahead := clockShiftedBy(70 * 24 * time.Hour)
	ask := func(_ context.Context, request []byte) (Issued, error) {
		cert, err := ca.Sign(request, "m2", MemberLife, ahead())
		return Issued{Cert: cert}, err
	}
	if err := must(Open(Config{Files: f, Member: "m2", Ask: ask, Now: ahead}))(t).Renew(t.Context()); err != nil {
		t.Fatal(err)
	}

	k := must(Open(Config{Files: f, Member: "m2"}))(t)
	presented := &credentials{pair: *must(k.Client("m1").GetClientCertificate(nil))(t), pool: k.loaded.Load().pool}
	if err := presented.check("m2", time.Now()); err != nil {
		t.Errorf("m2 presents a certificate that the others refuse: %v", err)
	}
}

// A host often boots with a wrong clock, which NTP corrects while the manager runs.
func TestAClockThatIsCorrectedWhileRunningLeavesNoProblem(t *testing.T) {
	for name, c := range map[string]struct {
		offset time.Duration
		renew  bool
	}{
		"it was ahead":                      {offset: year, renew: true},
		"it was behind, and renewal is off": {offset: -24 * time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var offset atomic.Int64
			offset.Store(int64(c.offset))
			now := func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
			f := founder(t, must(NewCA("t", time.Now().Add(-year)))(t), "m1", MemberLife)
			k := must(Open(Config{Files: f, Member: "m1", Renew: c.renew, Now: now}))(t)
			run(t, k)
			kit.AwaitTrue(t, patience, "an attempt to renew", func() bool {
				s := k.Status()
				return s.Renewed > 0 || strings.Contains(s.Problem, errNotRenewed.Error())
			})
			time.Sleep(time.Second) // the events of the renewed files must not be what wakes the manager
			offset.Store(0)
			kit.AwaitTrue(t, patience, "a certificate of today, and no problem", func() bool {
				s := k.Status()
				return time.Since(s.NotBefore).Abs() < time.Hour && s.Problem == ""
			})
		})
	}
}

func TestAClockThatIsCorrectedBeforeRunLeavesNoProblem(t *testing.T) {
	t.Parallel()
	offset := -24 * time.Hour
	now := func() time.Time { return time.Now().Add(offset) }
	f := founder(t, must(NewCA("t", time.Now().Add(-year)))(t), "m1", MemberLife)
	k := must(Open(Config{Files: f, Member: "m1", Renew: true, Now: now}))(t)
	if got := k.Status().Problem; !strings.Contains(got, notValidYet) {
		t.Fatalf("got the problem %q, want %q", got, notValidYet)
	}
	offset = 0
	run(t, k)
	kit.AwaitTrue(t, patience, "no problem", func() bool { return k.Status().Problem == "" })
}
