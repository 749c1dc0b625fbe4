package operations

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
)

var built string

func TestMain(m *testing.M) {
	kit.SetParallel(7)
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}

// sandbox is a sandbox of real processes.
type sandbox struct{ *box.Box }

// layOut creates a sandbox without starting it.
func layOut(t *testing.T, o drill.Options) *sandbox {
	t.Helper()
	o.Versions = true
	return &sandbox{box.New(t, built, o)}
}

// up starts the sandbox and waits until it produces.
func (b *sandbox) up() *sandbox {
	b.T.Helper()
	b.Up()
	return b
}

// in returns the sandbox for a subtest.
func (b *sandbox) in(t *testing.T) *sandbox { return &sandbox{b.ForSubtest(t)} }

// tags returns the version of each member's link.
func (b *sandbox) tags() map[string]string {
	b.T.Helper()
	tags := map[string]string{}
	for _, m := range b.Members {
		target, err := os.Readlink(filepath.Join(m.Home, "current"))
		box.Must(b.T, err)
		tags[m.ID] = filepath.Base(target)
	}
	return tags
}

// baseline is the state before an operation.
type baseline struct {
	at     time.Time
	nodes  map[string]int
	holder string
}

func (b *sandbox) baseline() baseline {
	b.T.Helper()
	return baseline{time.Now(), b.NodePIDs(), b.View().Holder()}
}

// holds fails if another member holds the lease.
func (b *sandbox) holds(id string, since baseline) {
	b.T.Helper()
	if now := b.View().Holder(); now != id {
		events := b.Failovers(since.at)
		if len(events) == 0 { // a stall can also make a handoff fail
			for _, o := range b.Operations(fsm.KindHandoff) {
				if started := box.ParseTime(b.T, o.Started); started.After(since.at) && o.Outcome != "done" {
					events = append(events, box.PeriodOf(b.T, o))
				}
			}
		}
		box.ErrorUnlessStalledAt(b.T, events, "%s holds the lease, not %s", now, id)
	}
}

// restart restarts the node of a standby.
func (b *sandbox) restart() (member string) {
	b.T.Helper()
	member = b.Other(b.View().Holder()).ID
	b.RunOperation(box.Restart(wire.RestartRequest{Member: member, Limit: limit}), endTime)
	return member
}
