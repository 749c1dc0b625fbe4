package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/doctor"
	"roundtable/cmd/roundtable/term"
)

func (p *patient) expectMissing(want ...string) {
	p.t.Helper()
	var got []string
	for _, c := range p.examine().Checks {
		if c.Status == doctor.Missing {
			got = append(got, c.Name)
		}
	}
	if !slices.Equal(got, want) {
		p.t.Errorf("missing: got %q, want %q", got, want)
	}
}

func TestDoctorListsWhatANewClusterLacks(t *testing.T) {
	p := newPatient(t)
	p.run(func(o *wire.Overview) {
		o.Finality, o.HostLosses = &wire.Finality{State: "active"}, []wire.HostLoss{{Member: "m1"}}
	})
	p.expectMissing("repository", "notifications", "heartbeat", "finalizer", "backup", "backup plan", "claim",
		"prometheus")
	want := regexp.MustCompile(`(?s)m1( +ok)+ +note +note.*8 items missing.*install.md#production-checklist`)
	if got := printed(p.examine(), false); !want.MatchString(got) {
		t.Errorf("got:\n%s\nwant a match of %s", got, want)
	}
}

func TestDoctorAfterTheChecklist(t *testing.T) {
	p := newPatient(t)
	p.write("url", p.chain.URL)
	p.add("[notify]\nwebhook_file = \"url\"\nheartbeat_file = \"url\"")
	p.add("[backup.repositories.default]\nurl = \"file://" + t.TempDir() + "\"")
	manager := p.run(func(o *wire.Overview) {
		o.Backups, o.Jobs = []wire.BackupStanding{{Good: 1}}, &wire.JobSummary{Total: 1}
	})
	manager.on("GET /cluster/tokens", []wire.Token{{Name: "prometheus"}})
	manager.on("GET /cluster/jobs", `{"jobs":[{"id":"pay","definition":{"action":{"name":"claimgbmprod"}}}]}`)
	manager.on("GET /cluster/plans", []wire.Plan{{ID: "daily", Action: "backup", Repository: "default"}})
	p.expectMissing()

	manager.on("GET /cluster/plans", []wire.Plan{{ID: "daily", Action: "backup", Repository: "far"}})
	p.expect(doctor.Missing, "backup plan", "daily: m1 does not have the repository far")

	manager.on("GET /cluster/jobs", `{"jobs":[{"id":"claim","disabled":true},{"id":"feed"}]}`)
	manager.on("GET /cluster/plans", []wire.Plan{
		{Action: "backup", Repository: "default", Disabled: true}, {Action: "verify", Repository: "default"},
	})
	p.expectMissing("backup plan", "claim")
}

func TestDoctorFailsNoScriptForAMissingItem(t *testing.T) {
	r := doctor.Report{Missing: 1, Checks: []doctor.Check{{Name: "heartbeat", Status: doctor.Missing}}}
	var out strings.Builder
	err := showReport(&console{format: "table", out: &term.Printer{Writer: &out}}, r, true, true)
	if err != nil || out.Len() > 0 {
		t.Errorf("--strict --quiet: got error %v and output %q, want neither", err, out.String())
	}
}

func TestDoctorMissesASecondCopyOfTheCAKey(t *testing.T) {
	for want, change := range map[string]func(*wire.Overview){
		"only m2 is known to have it": func(o *wire.Overview) { o.HostLosses = onlyCAKeyOn("m2") },
		"no member has it":            func(o *wire.Overview) { o.Alerts = []wire.Alert{{Code: "ca_key_missing"}} },
	} {
		p := newPatient(t)
		p.run(change)
		p.expect(doctor.Missing, "ca key", want)
	}
}

func TestDoctorMissesAnExpiredPrometheusToken(t *testing.T) {
	p := newPatient(t)
	manager := p.run(func(*wire.Overview) {})
	expired := wire.Token{Name: "prometheus", Expires: "2020-01-01T00:00:00.000Z"}
	manager.on("GET /cluster/tokens", []wire.Token{expired})
	p.expect(doctor.Missing, "prometheus", "no valid token")

	manager.on("GET /cluster/tokens", []wire.Token{expired, {Name: "prometheus", Expires: "2999-01-01T00:00:00.000Z"}})
	p.expect(doctor.OK, "prometheus", "it has a token")
}
