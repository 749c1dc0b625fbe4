package page_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/fsm"
)

const backupID = "0418182517-data-5f3a"

// detailedServer serves a cluster with something for each kind of view.
func detailedServer(t *testing.T) *fakeServer {
	o := restarting()
	o.Jobs = &wire.JobSummary{Total: 4}
	backup := wire.Backup{
		ID: backupID, Kind: "data", Repository: "default", State: fsm.BackupDone, Member: "m2", Operation: "120",
		Created: ago(3 * time.Hour), Seconds: 312, Head: 418182517, ChainID: strings.Repeat("ac", 32), Data: 37 << 30,
	}
	s := newFakeServer(t, o)
	s.set("timeline", timeline(o))
	s.set("operations", o.Operations)
	s.set("operations/148", o.Operations[0])
	s.set("backups", []wire.Backup{backup})
	s.set("backups/"+backupID, backup)
	s.set("jobs", someJobs())
	s.set("jobs/oracle/logs", []wire.JobLog{
		{Member: "m3", Firing: 3, Text: "fetching\r\n\x1b[31mno such host\x1b[0m\a\n"}, {Member: "m1", Problem: "timeout"},
	})
	return s
}

// TestViews opens each view by its link on the overview, and checks its contents and its layout.
func TestViews(t *testing.T) {
	s, b := detailedServer(t), openBrowser(t)
	b.open(s.URL)
	for _, tc := range []struct {
		name, link, title string
		texts             []string
	}{
		{"member", "m2", "Member m2", []string{"418,204,117", "active, last voted", "maintenance switched off for m2"}},
		{
			"operation", "restart 148, 59%: restart m3: replaying block 418,203,911 (2 of 3)", "Operation 148: restart",
			[]string{"token:ana", "41 s", "77%, replaying block"},
		},
		{"job", "oracle", "Job oracle", []string{
			"8,809 done, 3 failed", "could not resolve", "fetching\nno such host \n", "The output on m1 is unknown: timeout.",
		}},
		{"backup", "data 3 h ago", "Backup " + backupID, []string{"418,182,517", "37.0 GiB", "Verifiednever"}},
		{"backups", "Backups", "Backups", []string{backupID}},
		{"operations", "Operations", "Operations", []string{"restart 148"}},
		{"history", "Show all", "What happened", []string{"handoff from m3 to m1", "nodeos printed a long error"}},
	} {
		b.click(tc.link, "")
		b.awaitText("details-title", tc.title)
		b.awaitText("headline", calm)
		for _, text := range tc.texts {
			b.awaitText("sections", text)
		}
		for _, theme := range []string{"light", "dark"} {
			for _, on := range []screen{phone, laptop} {
				b.use(on, theme)
				b.expectNone(tc.name+", "+on.name+", "+theme, faultsScript)
				b.picture("view-"+tc.name, on, theme)
			}
		}
		b.click("← Overview", "")
	}
}

func TestNavigation(t *testing.T) {
	const focusScript = `const got = document.activeElement.textContent
		return got === arguments[0] ? '' : 'the focus is on ' + got.slice(0, 60)`
	s, b := detailedServer(t), openBrowser(t)
	b.open(s.URL + "/#operation/148")
	b.awaitText("details-title", "Operation 148: restart")
	b.click("m3", "")
	b.awaitText("details-title", "Member m3")
	b.call(http.MethodPost, "/back", nil, nil)
	b.awaitText("details-title", "Operation 148: restart")
	b.click("Cancel", "")
	b.awaitText("question", "Cancel restart 148?")
	b.press(escapeKey) // closes the dialog, and only that
	b.awaitScript("the dialog", `return document.getElementById('dialog').open ? 'it is open' : ''`)
	b.expectNone("the view was closed", `return location.hash === '#operation/148' ? [] : [location.href]`)
	b.press(escapeKey)
	b.awaitText("list", "m2")

	b.eval(`document.querySelector('#list a[href="#member/m2"]').focus()`, nil)
	b.press(enterKey)
	b.awaitScript("the title has the focus", focusScript, "Member m2")
	b.press(escapeKey)
	b.awaitScript("the link has the focus again", focusScript, "m2")

	for _, address := range []string{"constructor/x", "member", "job/%"} {
		b.visit(address)
		b.awaitText("headline", calm)
	}
	b.awaitText("details-title", "Job %")
}

func TestAMembersViewListsItsPeers(t *testing.T) {
	o := healthy(21, 100)
	o.Members[1].ConfiguredPeers = &wire.ConfiguredPeers{Groups: []wire.PeerGroup{
		{State: wire.PeerDown, Addresses: []string{"x.example:9876", "y.example:9876"}, Omitted: 3},
		{State: wire.PeerConnected, Addresses: []string{"z.example:9876"}},
	}}
	b := openBrowser(t)
	b.open(newFakeServer(t, o).URL + "/#member/m2")
	b.awaitText("sections", "Downx.example:9876, y.example:9876 and 3 more")
	b.awaitText("sections", "Connectedz.example:9876")
	b.visit("member/m3")
	b.awaitText("sections", "Unknown: the member has not reported them.")
}

// TestViewsFollowTheCluster: an open view shows changes, says when it is out of date, and survives the end of its subject.
func TestViewsFollowTheCluster(t *testing.T) {
	s, b := detailedServer(t), openBrowser(t)
	b.open(s.URL + "/#operation/148")
	b.awaitText("details-state", "running, 59%")
	op := restarting().Operations[0]
	op.Outcome, op.Reason = fsm.Failed, "the node did not start"
	s.set("operations/148", op)
	b.awaitText("details-state", "failed")
	b.awaitText("details-note", "The node did not start.")
	s.set("operations/148", http.StatusBadGateway)
	b.awaitText("details-note", "This is out of date")
	b.awaitText("sections", "token:ana")

	b.visit("job/vote")
	b.awaitText("details-note", "Member m2 refused the file of this job")

	withoutM3 := healthy(21, 100)
	withoutM3.Members = withoutM3.Members[:2]
	for _, tc := range []struct {
		view, note string
		remove     func()
	}{
		{"backup/" + backupID, "not in the catalog", func() { s.set("backups/"+backupID, nil) }},
		{"job/claim", "no job with this name", func() { s.set("jobs", wire.JobList{Jobs: []wire.Job{}}) }},
		{"member/m3", "no member with this name", func() { s.state.Store(withoutM3) }},
		{"operation/148", "does not know this operation", func() { s.set("operations/148", nil) }},
	} {
		b.visit(tc.view)
		b.awaitScript(tc.view, `return document.querySelector('#sections dd') ? '' : 'it has no facts'`)
		tc.remove()
		b.awaitText("details-note", tc.note)
		b.expectNone(tc.view+" still has sections", `return [...document.querySelectorAll('#sections h3')].map(h => h.textContent)`)
	}
}

func TestViewsOfAReadOnlyUser(t *testing.T) {
	s, b := detailedServer(t), openBrowser(t)
	s.role.Store(wire.Read)
	s.set("backups/"+backupID, http.StatusForbidden)
	b.open(s.URL + "/#job/oracle")
	b.awaitText("sections", "needs a token with the role operate or admin")
	b.visit("backup/" + backupID)
	b.awaitText("details-note", "Your token may not read this")
	for _, view := range []string{"member/m2", "operation/148"} {
		b.visit(view)
		b.awaitText("sections", "Started")
		b.expectNone(view+" has buttons", `return [...document.querySelectorAll('#details button')].map(b => b.textContent)`)
	}
}

// TestLinkSurvivesTheKey: a link to a view, opened in a new tab of `roundtable dashboard`, lacks the key.
func TestLinkSurvivesTheKey(t *testing.T) {
	s, b := detailedServer(t), openBrowser(t)
	s.unauthorized.Store(true)
	b.open(s.URL + "/#member/m2")
	b.awaitText("login", "Log in")
	s.unauthorized.Store(false)
	b.visit("key=SECRET")
	b.awaitText("details-title", "Member m2")
	b.expectNone("the key", `return location.hash === '#member/m2' && sessionStorage.getItem('key') === 'SECRET' ? [] : [location.href]`)
}
