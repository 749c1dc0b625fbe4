package operations

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/test/box"
)

func TestPlannedWorkEndsOnThePreferredHost(t *testing.T) {
	t.Parallel()
	b := box.New(t, built, drill.Options{Versions: true})
	preferred := b.Members[0]
	b.Configure(nil, func(*drill.Member) string { return "[upgrade]\nmin_ready = \"0s\"\n" })
	box.EditConfig(t, preferred, map[string]string{`\[manager\]`: "$0\npriority = 10"})
	b.Up()
	if b.View().Holder() != preferred.ID {
		b.HandOver(preferred, preferred.ID)
	}
	for _, work := range []box.Request{
		box.Restart(wire.RestartRequest{Rolling: true}), box.Upgrade(wire.UpgradeRequest{Tag: "v1.2.3"}),
	} {
		o := b.RunOperation(work, 3*time.Minute)
		if got := b.View().Holder(); got != preferred.ID {
			box.ErrorUnlessStalledAt(t, b.Failovers(box.ParseTime(t, o.Started)), "got the holder %s after the %s, want %s",
				got, o.Kind, preferred.ID)
		}
		box.Must(t, b.Handoff(t.Context(), preferred, preferred.ID)) // as a script does that hands back by itself
	}
	b.CheckSlots(false)
}
