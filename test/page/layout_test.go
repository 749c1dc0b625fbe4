package page_test

import (
	"slices"
	"testing"
	"time"

	"roundtable/api/wire"
)

// withWork adds a reader, and the summary of someJobs.
func withWork(o *wire.Overview) *wire.Overview {
	m := healthy(21, 100).Members[2]
	m.ID, m.Role, m.Fit, m.Suffrage, m.Firehose = "r1", wire.RoleReader, false, "nonvoter", "r1.example.org:10015"
	m.Reader = &wire.ReaderSummary{State: wire.ReaderRunning, Head: 418204113, Final: 418204111, LastUploaded: 418204099, Streams: 12}
	o.Members, o.Jobs = append(o.Members, m), &wire.JobSummary{Total: 4}
	return o
}

// TestFirstScreen: a small laptop shows the cause, the jobs and the readers without scrolling, whatever the alerts.
func TestFirstScreen(t *testing.T) {
	const incident = "nobody could sign from 2026-12-28 05:06:48 to 05:06:51 UTC: there was no raft leader, which needs a majority"
	missed := healthy(21, 100)
	missed.Alerts = []wire.Alert{newAlert(wire.Warning, "", "6 of the last 189 slots were missed: there was no raft leader", "; "+incident)}
	b := openBrowser(t)
	for _, tc := range []struct {
		name  string
		state *wire.Overview
		jobs  *wire.JobList
	}{
		{"healthy", healthy(21, 100), &wire.JobList{Jobs: someJobs().Jobs[:2], Refused: []wire.RefusedJobFile{}}},
		{"missed", missed, someJobs()},
		{"outage", lostQuorum(), someJobs()},
	} {
		s := newFakeServer(t, withWork(tc.state))
		s.set("jobs", tc.jobs)
		s.set("timeline", slices.Insert(timeline(tc.state), 0, wire.TimelineEntry{At: ago(time.Minute), Text: incident, Incident: true}))
		b.open(s.URL)
		b.awaitText("logout", "Log out")
		b.awaitText("job-list", "claim")
		b.awaitText("timeline", incident)
		b.use(small, "light")
		b.expectNone(tc.name+": below the fold", `return [...document.querySelectorAll('#summary, .job, .reader')]
			.filter(e => !e.checkVisibility() || e.getBoundingClientRect().bottom > innerHeight).map(e => e.textContent)`)
		var links []string
		b.eval(`return [...document.querySelectorAll('a[href$="?runbook.md"]')].filter(a => a.checkVisibility()).map(a => a.text)`, &links)
		if !slices.Contains(links, "Runbook") {
			t.Errorf("%s: the links to the runbook are %q", tc.name, links)
		}
		for _, on := range []screen{phone, {"narrow-laptop", 1280, 720}, small, laptop} {
			b.use(on, "light")
			b.expectNone(tc.name+", "+on.name, faultsScript)
			b.picture(tc.name, on, "light")
		}
	}
}

// TestAHostsNameIsNotBroken: a name is neither wrapped nor cut while there is room beside it.
func TestAHostsNameIsNotBroken(t *testing.T) {
	const broken = `return [...document.querySelectorAll('.member .host')].filter(e => {
		const text = document.createRange()
		text.selectNodeContents(e)
		return text.getClientRects().length > 1 || e.scrollWidth > e.clientWidth
	}).map(e => e.textContent)`
	b := openBrowser(t)
	for name, jobs := range map[string][]wire.Job{"one-job": someJobs().Jobs[:1], "jobs": someJobs().Jobs, "no-jobs": {}} {
		o := healthy(21, 100)
		if len(jobs) > 0 {
			o.Jobs = &wire.JobSummary{Total: len(jobs)}
		}
		for i, host := range []string{"bp2.example.org", "bp3.fra.example.org", "bp1.amsterdam.example.org"} {
			o.Members[i].API = "https://" + host + ":9080"
		}
		s := newFakeServer(t, o)
		s.set("jobs", &wire.JobList{Jobs: jobs, Refused: []wire.RefusedJobFile{}})
		b.open(s.URL)
		b.awaitText("list", "bp2.example.org")
		if len(jobs) > 0 {
			b.awaitText("job-list", "claim")
		}
		for _, on := range []screen{phone, small, laptop} {
			b.use(on, "light")
			b.expectNone(name+", "+on.name+": broken", broken)
			b.expectNone(name+", "+on.name, faultsScript)
			b.picture("hosts-"+name, on, "light")
		}
	}
}
