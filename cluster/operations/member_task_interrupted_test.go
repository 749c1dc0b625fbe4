package operations

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/fsm"
)

func TestACanceledRestoreIsRolledBackIfAnEarlierRunMayHaveBegunIt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fsm.Assignment)
		want   []string
	}{
		"nothing has begun":          {func(*fsm.Assignment) {}, nil},
		"the manager was restarted":  {func(p *fsm.Assignment) { p.Incarnation = incC }, []string{"settle true"}},
		"the node waited for blocks": {func(p *fsm.Assignment) { p.Percent = 50 }, []string{"settle true"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := taskAt(fsm.KindRestore, "", fsm.StepReplace, "b").with(withTask(func(task *fsm.Task) { task.Cancel = true }))
				c.change(&w.now().Assignments[0])
				a, v := worksTask(t, w)
				advanceTime(10 * time.Second)
				if got := v.said(); !slices.Equal(got, c.want) || a.last().Fault == "" {
					t.Errorf("got the calls %q and the fault %q, want the calls %q and a fault", got, a.last().Fault, c.want)
				}
			})
		})
	}
}

// setState changes the state of the node. A real one counts a run only when it starts.
func setState(n *nodeos, state string) {
	n.Lock()
	defer n.Unlock()
	n.Info.State = state
	if state == "starting" {
		n.Info.Run++
	}
}

// goThrough takes the node through some states, one each second. The first follows after a moment, as the supervisor
// notices a crash later than a client does.
func goThrough(n *nodeos, states ...string) {
	for i, state := range states {
		time.AfterFunc(20*time.Millisecond+time.Duration(i)*time.Second, func() { setState(n, state) })
	}
}

func TestASnapshotThatTheNodeHasLostIsRequestedAgain(t *testing.T) {
	crash := []string{"backoff", "starting", "running"}
	for name, c := range map[string]struct {
		states   []string // after each failed request
		failures int
		calls    int
		fault    string
	}{
		"a restart":             {[]string{"stopping", "stopped", "starting", "running"}, 1, 2, ""},
		"a crash":               {crash, 1, 2, ""},
		"the node keeps going":  {nil, 1, 1, "no luck"},
		"it does not come back": {[]string{"backoff", "starting", "failed"}, 1, 1, "no luck"},
		"each one crashes it":   {crash, 100, maxLostSnapshots, "no luck"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := taskAt(fsm.KindBackup, fsm.CopiesSnapshot, fsm.StepSnapshot, "b")
				a, v := worksTask(t, w, func(a *memberFixture, v *fakeVault) {
					v.block = func(_ context.Context, call string, _ says) error {
						if call != "snapshot" || len(v.said()) > c.failures {
							return nil
						}
						goThrough(a.node, c.states...)
						return errNoLuck
					}
				})
				advanceTime(time.Hour)
				if r := a.last(); !r.Ended || r.Fault != c.fault || len(v.said()) != c.calls {
					t.Errorf("got %+v after the calls %q, want the fault %q after %d", r, v.said(), c.fault, c.calls)
				}
			})
		})
	}
}

func TestAnUpgradesSnapshotIsRequestedAgainAfterACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		calls := 0
		a := runMember(t, rollingAt(fsm.KindUpgrade, fsm.StepSnapshot, "b"), func(a *memberFixture) {
			a.home.block = func(context.Context, string, says) error {
				calls++
				if calls > 1 {
					return nil
				}
				goThrough(a.node, "backoff", "starting", "running")
				return errNoLuck
			}
		})
		advanceTime(10 * time.Minute)
		if r := a.last(); !r.Ended || r.Fault != "" || calls != 2 {
			t.Errorf("got %+v after %d requests, want a success after 2", r, calls)
		}
	})
}

// electsDuring makes every other proposal that changes the catalogue end with an unknown outcome.
func electsDuring(a *memberFixture, tookEffect bool) {
	record := a.group.Before
	proposals := 0
	a.group.Before = func(c fsm.Command) error {
		if _, isReport := c.(fsm.ReportOperation); isReport {
			return record(c)
		}
		proposals++
		if proposals%2 == 0 {
			return nil
		}
		if tookEffect {
			a.group.Set(func(s *fsm.State) {
				next, _ := s.Apply(fsm.Entry{Index: s.Index + 1, At: testNow.UnixMilli(), Command: c})
				*s = *next
			})
		}
		return errLost
	}
}

func TestAScanOutlastsElections(t *testing.T) {
	for _, tookEffect := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			a, _ := worksTask(t, taskAt(fsm.KindScan, "", fsm.StepScan, "b"), func(a *memberFixture, v *fakeVault) {
				for _, id := range []string{"else", "first", "second"} {
					v.scans = append(v.scans, fsm.Backup{ID: id, Copies: fsm.CopiesData, Of: someStored, Created: 1})
				}
				electsDuring(a, tookEffect)
			})
			advanceTime(10 * time.Second)
			if r := a.last(); !r.Ended || r.Fault != "" {
				t.Errorf("took effect %t: got %+v, want a success", tookEffect, r)
			}
			s, _ := a.group.View()
			for _, id := range []string{"else", "first", "second"} {
				if got := s.Backups[id]; got.Repository != "main" {
					t.Errorf("took effect %t: got %+v, want %s in main", tookEffect, got, id)
				}
			}
		})
	}
}

func TestASweepOutlastsElections(t *testing.T) {
	for _, tookEffect := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := taskAt(fsm.KindSweep, "", fsm.StepSweep, "b").with(withTask(func(task *fsm.Task) { task.Unknown = true }))
			var stranger SweepAction
			a, _ := worksTask(t, w, func(a *memberFixture, v *fakeVault) {
				v.sweeps = func(fate func(string) SweepAction, dropped func(context.Context, string) error) error {
					stranger = fate("stranger")
					return dropped(t.Context(), "gone")
				}
				electsDuring(a, tookEffect)
			})
			advanceTime(10 * time.Second)
			s, _ := a.group.View()
			if r := a.last(); !r.Ended || r.Fault != "" || stranger != FateDrop || s.Backups["gone"].ID != "" {
				t.Errorf("took effect %t: got %+v, the fate %d and %+v", tookEffect, r, stranger, s.Backups)
			}
		})
	}
}

// disputedVault has retention rules that other members do not share, so nothing expires for now.
type disputedVault struct{ *fakeVault }

func (disputedVault) MayExpire(string, []fsm.Backup, time.Time) []string { return []string{"else"} }

func TestAScanPinsWhatMayExpireOnceTheRulesAreAgreed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _ := worksTask(t, taskAt(fsm.KindScan, "", fsm.StepScan, "b"), func(a *memberFixture, v *fakeVault) {
			a.backups = disputedVault{v}
			v.scans = []fsm.Backup{
				{ID: "newer", Copies: fsm.CopiesData, Of: someStored, Created: 2},
				{ID: "else", Copies: fsm.CopiesData, Of: someStored, Created: 1},
			}
		})
		advanceTime(3 * time.Second)
		s, _ := a.group.View()
		if got := s.Backups["else"]; got.Repository != "main" || !got.Pinned {
			t.Errorf("got %+v, want it pinned in main", got)
		}
	})
}
