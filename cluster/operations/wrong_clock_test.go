package operations

import (
	"cmp"
	"slices"
	"testing"
	"time"

	repository "roundtable/backup"
	"roundtable/chain"
	"roundtable/fsm"
)

func TestRetentionWithAWrongClock(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	keepLastTwo := func(_ string, list []fsm.Backup, _ time.Time) (gone []string) {
		slices.SortFunc(list, func(a, b fsm.Backup) int { return cmp.Compare(b.Created, a.Created) })
		for _, b := range list[2:] {
			gone = append(gone, b.ID)
		}
		return gone
	}
	for _, c := range []struct {
		name    string
		offsets [3]time.Duration // of the clock when the backups a, b and c were made, a day apart
		offset  time.Duration    // of the clock now
		want    []string         // expired before the dates are corrected
		after   []string         // and after
	}{
		{name: "a sound clock", want: []string{"a"}, after: []string{"a"}},
		{name: "it is ahead", offset: 30 * day, want: []string{"a"}, after: []string{"a"}},
		{name: "it was ahead for the oldest", offsets: [3]time.Duration{365 * day}, after: []string{"a"}},
		{name: "it was behind for the newest", offsets: [3]time.Duration{2: -365 * day}, want: []string{"a"}, after: []string{"a"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, peers := world()
			for id, p := range peers {
				p.Report.Head.Slot = chain.SlotAt(now.UnixMilli())
				peers[id] = p
			}
			s.Backups = map[string]fsm.Backup{}
			for i, id := range []string{"a", "b", "c"} {
				made := now.Add(time.Duration(i-3) * day)
				dated := made.Add(c.offsets[i])
				s.Backups[id] = fsm.Backup{
					ID: id, Repository: "main", State: fsm.BackupDone, Operation: uint64(i + 1),
					Created: dated.UnixMilli(), Ended: dated.UnixMilli(), Expires: dated.Add(7 * day).UnixMilli(),
					Of: fsm.BackupContents{HeadTime: made.UnixMilli()},
				}
			}
			clock := now.Add(c.offset)
			check := func(when string, want []string) {
				t.Helper()
				var got []string
				for _, e := range planSafeRetention(s, peers, "main", keepLastTwo, clock) {
					got = append(got, e.ID)
				}
				if !slices.Equal(got, want) {
					t.Errorf("%s the correction: got the expired backups %v, want %v", when, got, want)
				}
			}
			check("before", c.want)
			s, _ = s.Apply(fsm.Entry{Index: s.Index + 1, At: clock.UnixMilli(), Command: fsm.CorrectTimes{}})
			check("after", c.after)
		})
	}
}

func TestAPlanFollowsTheClockBackAndReturnsWithIt(t *testing.T) {
	now := time.Date(2030, 1, 1, 1, 0, 0, 0, time.UTC)
	earlier := now.AddDate(0, -1, 0)
	due := now.Add(5 * time.Hour).UnixMilli()
	for name, p := range map[string]fsm.Plan{
		"every": {ID: "p", Every: (6 * time.Hour).Milliseconds(), Due: due},
		"cron":  {ID: "p", Cron: "0 */6 * * *", Due: due},
	} {
		s := &fsm.State{Plans: map[string]fsm.Plan{"p": p}}
		dueAt := func(clock time.Time) time.Time {
			if move := planReschedule(s, s.Plans["p"], clock); move != nil {
				s, _ = s.Apply(fsm.Entry{Index: s.Index + 1, At: clock.UnixMilli(), Command: *move})
			}
			return time.UnixMilli(s.Plans["p"].Due)
		}
		if wait := dueAt(earlier).Sub(earlier); wait <= 0 || wait > 6*time.Hour {
			t.Errorf("%s: after the clock went back, the plan is due in %v, want at most 6 h", name, wait)
		}
		if got := dueAt(now); got.UnixMilli() != due {
			t.Errorf("%s: after the clock returned, the plan is due at %v, want %v", name, got, time.UnixMilli(due))
		}
	}
}

func TestAStalledChainCostsNoMonthlyBackupUnderASizeLimit(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2030, 3, 20, 0, 0, 0, 0, time.UTC)
	policy := repository.Policy{Within: day, Monthly: 2, Bytes: 3}
	expired := func(_ string, list []fsm.Backup, at time.Time) []string {
		var all []repository.Kept
		for _, b := range list {
			all = append(all, repository.Kept{ID: b.ID, Created: b.Created, Stored: 1})
		}
		return policy.Expired(all, at)
	}
	s, peers := world()
	for id, p := range peers {
		p.Report.Head.Slot = chain.SlotAt(now.Add(-5 * day).UnixMilli())
		peers[id] = p
	}
	s.Backups = map[string]fsm.Backup{}
	for id, age := range map[string]time.Duration{"monthly": 30 * day, "a": 4 * day, "b": 3 * day, "c": 0} {
		made := now.Add(-age).UnixMilli()
		s.Backups[id] = fsm.Backup{ID: id, Repository: "main", State: fsm.BackupDone, Created: made, Ended: made}
	}
	got := planSafeRetention(s, peers, "main", expired, now)
	if len(got) != 1 || got[0].ID != "a" {
		t.Errorf("got %+v, want only a to expire", got)
	}
}
