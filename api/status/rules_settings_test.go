package status

import (
	"testing"
	"time"

	"roundtable/cluster/hostloss"
	"roundtable/cluster/sharedconf"
)

func TestDifferentSettingsRaiseOneWarning(t *testing.T) {
	f := connectedFixture(t)
	set := func(digest sharedconf.Digest, ids ...string) {
		for _, id := range ids {
			f.reach(id).Settings = new(sharedconf.Summary)
			f.reach(id).Settings.Set(sharedconf.Notifications, digest)
		}
	}
	set(sharedconf.Hash("old"), nodes...)
	set(sharedconf.Missing, "w")
	f.want()
	set(sharedconf.Hash("new"), "a")
	f.want("info settings_differ")
	f.keepFor(31 * time.Second)
	f.want("warning settings_differ: member a has different settings from b and c for notifications")
	if risks := f.risksWithout("a"); hostloss.Warning(risks, hostloss.Settings) == "" {
		t.Errorf("without a: got %v, want a warning about the settings", risks)
	}
	set(sharedconf.Hash("new"), nodes...)
	f.want()
}
