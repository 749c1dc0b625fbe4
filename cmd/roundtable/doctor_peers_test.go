package main

import (
	"slices"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
)

func TestDoctorListsTheConfiguredPeers(t *testing.T) {
	p := newPatient(t)
	p.run(func(o *wire.Overview) {
		o.Members[0].ConfiguredPeers = &wire.ConfiguredPeers{Groups: []wire.PeerGroup{
			{State: wire.PeerDown, Addresses: []string{"x:1"}, Omitted: 2},
			{State: wire.PeerUnknown, Addresses: []string{"y:1"}},
			{State: wire.PeerConnected, Addresses: []string{"z:1"}},
		}}
	})
	p.expect(doctor.Warning, "peers", "down: x:1 and 2 more")
	p.expect(doctor.Unknown, "peers", "unknown: y:1")
	p.expect(doctor.OK, "peers", "connected: z:1")

	report := p.examine()
	report.Checks = slices.DeleteFunc(report.Checks, func(c doctor.Check) bool { return c.Name != "peers" })
	if report.Fails(true) {
		t.Errorf("--strict fails for %+v", report.Checks)
	}
}
