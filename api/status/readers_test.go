package status

import (
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/cluster/health"
	"roundtable/fsm"
)

// makeReaders turns members into healthy readers.
func (f *fixture) makeReaders(ids ...string) {
	for _, id := range ids {
		f.member(id, func(m *fsm.Member) { m.Reader, m.Fence, m.Firehose = true, "", id+":10015" })
	}
	f.report(func(r *health.Report) { r.Reader = &health.Reader{State: wire.ReaderRunning, Head: 1000} }, ids...)
	f.unfit("is a reader: it never signs", ids...)
}

func TestAReaderIsNoStandby(t *testing.T) {
	f := newFixture(t)
	f.makeReaders("c")
	f.want()
	if m := f.Member("c"); m.Role != wire.RoleReader || m.Reader.Head != 1000 || m.Firehose != "c:10015" {
		t.Errorf("got %+v", m)
	}
	f.member("b", func(m *fsm.Member) { m.NoFailover = true })
	if !f.FailoverOff() {
		t.Error("the only standby is excluded, but failover counts as on")
	}
	f.makeReaders("b")
	f.want("info no_standby")
}

func TestTheLastReportOfADeadReaderIsNotShown(t *testing.T) {
	f := newFixture(t)
	f.makeReaders("c")
	f.down(now.Add(-time.Minute), "c")
	if got := *f.Member("c").Reader; got != (wire.ReaderSummary{State: wire.ReaderUnknown}) {
		t.Errorf("got %+v", got)
	}
}

func TestTheNodeOfAReader(t *testing.T) {
	const unwell = "info member_unfit: the node of reader c does not follow the chain: "
	f := newFixture(t)
	f.makeReaders("c")
	f.report(func(r *health.Report) { r.Head.Slot -= 21 }, "c")
	f.want(unwell + "its head is 21 slots behind")
	f.report(func(r *health.Report) { r.Node, r.Fit, r.Reason = "backoff", false, "its node is stopped" }, "c")
	f.want(unwell + "its node is stopped")
	f.report(func(r *health.Report) { r.Reader.Held = wire.HeldForStopBlock }, "c")
	f.want()
}

func TestAReaderDoesNotHideASilentFinalizer(t *testing.T) {
	f := newFixture(t)
	f.hold("b")
	f.makeReaders("a")
	f.report(func(r *health.Report) { r.Finality = health.Finality{Key: "PUB_BLS_x", Silent: 600} }, "b", "c")
	if !f.hasAlert(wire.AlertFinalizerSilent) {
		t.Errorf("got %+v", f.alerts())
	}
}
