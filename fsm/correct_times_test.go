package fsm

import (
	"bytes"
	"errors"
	"testing"

	"roundtable/chain"
)

func TestCorrectTimes(t *testing.T) {
	const (
		now    = 1_800_000_000_000
		day    = 24 * hour
		future = now + 365*day
	)
	window := chain.SlotAt(now).WindowFirst()
	futureWindow := chain.SlotAt(future).WindowFirst()
	s := leased(t)
	on := true
	s, r := s.Apply(Entry{Index: s.Index + 1, At: future, By: "a", Command: SetMember{ID: "b", Maintenance: &on, Until: future + hour}})
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	s.Tokens = map[string]Token{
		"timed": {Created: future, Expires: future + day}, "endless": {Created: future}, "sound": {Created: 1, Expires: future},
	}
	s.Invites = map[string]Invite{"i": {Member: "b", Created: future, Expires: future + hour, Used: future + 1}}
	s.Homes = map[string]Home{"a": {Restored: future}}
	s.Operations = []Operation{{ID: 1, Outcome: Running, Started: future, Steps: []Step{{Since: future}}, Deadline: future + hour}}
	s.Backups = map[string]Backup{
		"ahead":  {Operation: 1, Created: future, Ended: future + 1, Expires: future + 1 + day, Of: BackupContents{HeadTime: now - 3*day}},
		"sound":  {Operation: 2, Created: now - 2*day, Ended: now - 2*day, Of: BackupContents{HeadTime: now - 2*day}},
		"behind": {Operation: 3, Created: 1000, Ended: 2000, Expires: 2000 + 7*day, Of: BackupContents{HeadTime: now - day}},
	}
	s.Jobs = map[string]Job{"j": {File: &JobFile{Modified: future}, Items: []Item{{Created: future, Expires: future + day}}}}
	s.Round.Windows = []Window{{First: window - chain.WindowSlots}, {First: futureWindow}}
	s.Round.Gaps = []UncountedSlots{{First: window, Last: futureWindow - 1}}
	s.Round.Skipped = futureWindow - 1
	before := bytesOf(t, s)

	got, r := s.Apply(Entry{Index: s.Index + 1, At: now, By: "a", Command: CorrectTimes{}})
	if r.Err != nil {
		t.Fatal(r.Err)
	}
	for _, c := range []struct {
		what      string
		got, want int64
	}{
		{"end of the maintenance", got.Members["b"].Until, now + hour},
		{"expiry of a token", got.Tokens["timed"].Expires, now + day},
		{"expiry of a token without one", got.Tokens["endless"].Expires, 0},
		{"expiry of a token from a sound clock", got.Tokens["sound"].Expires, future},
		{"admission", got.InviteUsedAt("b"), now},
		{"last restore", got.Homes["a"].Restored, now},
		{"deadline", got.Operations[0].Deadline, now + hour},
		{"date of a backup from the future", got.Backups["ahead"].Created, now - 2*day - 1},
		{"its expiry", got.Backups["ahead"].Expires, now - day - 1},
		{"date of a backup from the past", got.Backups["behind"].Created, now - day},
		{"its expiry", got.Backups["behind"].Expires, now + 6*day},
		{"date of a job file", got.Jobs["j"].File.Modified, now},
		{"expiry of an item", got.Jobs["j"].Items[0].Expires, now + day},
		{"next slot to count", int64(got.Round.NextUncounted()), int64(window)},
		{"last slot of the lease", int64(got.Lease.Last), int64(s.Lease.Last)},
	} {
		if c.got != c.want {
			t.Errorf("%s: got %d, want %d", c.what, c.got, c.want)
		}
	}
	if !bytes.Equal(bytesOf(t, s), before) {
		t.Error("the published state was changed")
	}
	if _, r := got.Apply(Entry{Index: got.Index + 1, At: now, By: "a", Command: CorrectTimes{}}); !errors.Is(r.Err, ErrAsked) {
		t.Errorf("a second correction: got %v, want %v", r.Err, ErrAsked)
	}
}
