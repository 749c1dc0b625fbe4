package page_test

import (
	"fmt"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/textutil"
)

// The headlines, and the summary of a healthy cluster.
const (
	calm    = "Producing on m1 (m1.example.org)."
	stopped = "Not producing."
	unknown = "Production unknown."
	fine    = "Nothing is wrong."
)

// TestStates shows each state on each screen, and checks that no text is cut off or too faint.
func TestStates(t *testing.T) {
	b := openBrowser(t)
	for _, tc := range []struct {
		name, headline, summary, title string
		state                          *wire.Overview
	}{
		{"between", calm, fine, "● eos · 1:", healthy(21, 100)},
		{"signing", calm, fine, "/12 Producing on m1 · mybp", healthy(21, 4)},
		{"alone", calm, fine, "/12 Producing", healthy(1, 4)},
		{"three", calm, fine, "mybp", healthy(3, 14)},
		{"several", calm, fine, "mybp, oak", healthy(21, 30, "oak")},
		{"restart", calm, "", "mybp", restarting()},
		{"unfit", calm, "Standby m2 is not fit.", "▲ eos · Producing on m1: standby m2 is not fit", unfitStandby()},
		{"warning", calm, "Member m3 is not alive.", "member m3 is not alive", lostMember()},
		{"critical", unknown, "No member may sign.", "▲ eos · Production unknown", lostQuorum()},
		{"outage", stopped, "Our slots are not signed.", "▲ eos · Not producing", declining()},
		{
			"removed", unknown, "This member was removed from the cluster.", "▲ eos · Production unknown",
			limited(wire.StandingRemoved, newAlert(wire.Warning, "m1", "this member was removed from the cluster", "")),
		},
		{
			"catching-up", unknown, "", "Production unknown",
			limited(wire.StandingCatchingUp, newAlert(wire.Info, "m1", "this member is catching up with the cluster", "")),
		},
		{"new", unknown, "", "▲ Production unknown", unconfigured()},
	} {
		s := newFakeServer(t, tc.state)
		s.set("timeline", timeline(tc.state))
		b.open(s.URL)
		b.awaitText("logout", "Log out") // the buttons are shown from here on
		b.awaitVerdict(tc.headline, tc.summary)
		b.awaitScript(tc.name, `return document.title.includes(arguments[0]) ? '' : 'titled ' + document.title`, tc.title)
		for _, theme := range []string{"dark", "light"} {
			for _, on := range []screen{phone, laptop, wall} {
				b.use(on, theme)
				b.expectNone(fmt.Sprintf("%s, %s, %s", tc.name, on.name, theme), faultsScript)
				b.picture(tc.name, on, theme)
			}
		}
		b.use(laptop, "dark")
	}
}

// limited returns the overview of a member without a leader that has the given standing.
func limited(standing string, a wire.Alert) *wire.Overview {
	o := lostQuorum()
	o.Standing = standing
	o.Alerts = []wire.Alert{a}
	return o
}

func TestUnknownIsNotShownAsGood(t *testing.T) {
	o := lostQuorum()
	o.Members[0].Node, o.Members[0].Peers = "failed", 0
	o.Round.Day, o.Round.Uncounted = wire.Total{Due: 24, Signed: 24}, []wire.Uncounted{{Since: ago(time.Minute)}}
	s, b := newFakeServer(t, o), openBrowser(t)
	b.open(s.URL)
	b.awaitText("counted", "Not counted since")
	b.awaitText("day", "incomplete")
	b.awaitText("twice", "unknown")
	b.awaitText("list", "?")
	b.expectNone("layout", faultsScript)
}

func TestDurationsAreFormattedAsInGo(t *testing.T) {
	s, b := newFakeServer(t, nil), openBrowser(t)
	b.open(s.URL)
	for _, ms := range []int64{-5, 0, 1, 999, 1000, 59_999, 60_000, 3_599_999, 3_659_999, 3_660_000, 89_999_999, 90_000_000} {
		var got string
		b.eval(`return import('./page/clock.js').then(m => m.formatDuration(arguments[0]))`, &got, ms)
		if want := textutil.FormatDuration(time.Duration(ms) * time.Millisecond); got != want {
			t.Errorf("%d ms: got %q, want %q", ms, got, want)
		}
	}
}

func TestSizesAreFormattedAsInGo(t *testing.T) {
	s, b := newFakeServer(t, nil), openBrowser(t)
	b.open(s.URL)
	for _, size := range []int64{0, 1023, 1024, 102_348, 102_349, 1_048_063, 1_048_064, 37 << 30, 5 << 50} {
		var got string
		b.eval(`return import('./page/dom.js').then(m => m.formatSize(arguments[0]))`, &got, size)
		if want := textutil.FormatSize(size); got != want {
			t.Errorf("%d bytes: got %q, want %q", size, got, want)
		}
	}
}

// faultsScript lists visible texts with less contrast than WCAG AA requires, and anything wider than the screen.
const faultsScript = `
const faults = []
const canvas = document.createElement('canvas').getContext('2d', {willReadFrequently: true})
const rgb = color => {
  canvas.clearRect(0, 0, 1, 1); canvas.fillStyle = color; canvas.fillRect(0, 0, 1, 1)
  return canvas.getImageData(0, 0, 1, 1).data
}
const linear = v => (v /= 255) <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4
const light = ([r, g, b]) => .2126 * linear(r) + .7152 * linear(g) + .0722 * linear(b)
const background = e => e ? rgb(getComputedStyle(e).backgroundColor) : [255, 255, 255, 255]
const behind = e => background(e)[3] === 255 ? background(e) : behind(e.parentElement)
for (const e of document.querySelectorAll('body *')) {
  if (!e.checkVisibility() || e.closest('svg, .spoken, .skip, noscript')) continue
  if (![...e.childNodes].some(n => n.nodeType === 3 && n.data.trim())) continue
  const style = getComputedStyle(e), size = parseFloat(style.fontSize)
  const [a, b] = [light(rgb(style.color)), light(behind(e))].sort((x, y) => y - x)
  const ratio = (a + .05) / (b + .05), wanted = size >= 24 || size >= 18.66 && style.fontWeight >= 700 ? 3 : 4.5
  if (ratio < wanted) faults.push('contrast ' + ratio.toFixed(2) + ': ' + e.textContent.slice(0, 60))
  const box = e.getBoundingClientRect()
  if (box.right > innerWidth + 1 || box.left < -1) faults.push('outside of the screen: ' + e.textContent.slice(0, 60))
}
if (document.documentElement.scrollWidth > innerWidth) faults.push('the page is ' + document.documentElement.scrollWidth + ' wide on ' + innerWidth)
return faults
`

const injectedScript = `
const links = [...document.querySelectorAll('a')].map(a => a.href).filter(h => !h.startsWith(location.origin))
return [...document.querySelectorAll('img, [onerror]')].map(e => e.outerHTML)
  .concat(links, document.title === 'taken' ? ['a script ran'] : [])`

// TestTextStaysText: names and messages from the cluster are shown literally, and never interpreted as HTML.
func TestTextStaysText(t *testing.T) {
	const evil = `<img src=x onerror="document.title='taken'">`
	o := restarting()
	o.Cluster, o.Producers, o.Member = evil, []string{evil, "oak"}, evil
	o.Round.Schedule[3], o.Round.Now.Producer = evil, evil
	o.Members[0].ID, o.Lease.Holder, o.Members[0].NodeVersion = evil, evil, evil
	o.Production.Text = evil
	o.Members[1].Fit, o.Members[1].Reason, o.Members[2].Fit = false, evil, true
	o.Operations[0].Message, o.Operations[0].Steps[0].Parts[0].Text = evil, evil
	o.Alerts = []wire.Alert{newAlert(wire.Warning, evil, evil, ": "+evil)}
	o.Alerts[0].Hint, o.Alerts[0].Link, o.Backups[0].Kind = evil, "javascript:document.title='taken'", evil
	o.Jobs = &wire.JobSummary{Total: 1}
	s, b := newFakeServer(t, o), openBrowser(t)
	s.set("timeline", []wire.TimelineEntry{{At: ago(0), Text: evil, Members: []string{evil}, Operation: evil, Actor: evil}})
	s.set("operations/148", o.Operations[0])
	s.set("backups/"+evil, wire.Backup{ID: evil, Created: ago(0), Repository: evil, Member: evil, Fault: evil})
	s.set("jobs/"+evil+"/logs", []wire.JobLog{{Member: evil, Text: evil}})
	s.set("jobs", wire.JobList{
		Jobs:    []wire.Job{{ID: evil, Status: evil, Schedule: evil, Waits: evil, Definition: wire.JobDefinition{Program: true}}},
		Refused: []wire.RefusedJobFile{{Member: evil, File: evil, Problem: evil}},
	})
	b.open(s.URL)
	name := url.PathEscape(evil)
	for _, view := range []string{"member/" + name, "operation/148", "backup/" + name, "job/" + name, "history"} {
		b.visit(view)
		b.awaitText("sections", evil)
		if view == "job/"+name {
			b.awaitText("sections", "Run 0 on "+evil)
		}
		b.expectNone("text was interpreted as HTML in "+view, injectedScript)
	}
	b.visit("")
	const ids = "headline summary detail cluster producer seen alerts round list running backup-summary timeline job-list job-files"
	for id := range strings.FieldsSeq(ids) {
		b.awaitText(id, evil)
	}
	b.click("Hand over", "")
	b.expectNone("text was interpreted as HTML", injectedScript)
	if text := b.text("question") + b.text("consequence"); strings.Count(text, evil) < 3 {
		t.Errorf("the question is: %s", text)
	}
	b.picture("hostile", laptop, "dark")
}

func TestControlCharactersAreRemoved(t *testing.T) {
	const raw = "\x1b[1;31mred\x1b[0m\u202eabc\a\x1b]8;;file:///x\x1b\\link\x1b]8;;\a\x1b[K"
	const clean = "red abc link"
	o, jobs := withWork(healthy(21, 100)), someJobs()
	o.Alerts = []wire.Alert{newAlert(wire.Warning, "", "first "+raw, ": 1 "+raw), newAlert(wire.Warning, "", "second", ": "+raw)}
	o.Round.Schedule[3], jobs.Jobs[2].Results[0].Message = raw, raw
	s, b := newFakeServer(t, o), openBrowser(t)
	s.set("jobs", jobs)
	s.set("timeline", []wire.TimelineEntry{{At: ago(0), Text: raw}})
	b.open(s.URL)
	for id := range strings.FieldsSeq("summary detail alerts round timeline job-list") {
		b.awaitText(id, clean)
	}
	b.expectNone("in a text, an attribute or the title",
		`return document.documentElement.outerHTML.match(/.{0,40}[\x07\x1b\u202e]/g) ?? []`)
}

// TestStaleAndLoggedOut: the page shows prominently that its data is stale or its session invalid, and recovers from
// both.
func TestStaleAndLoggedOut(t *testing.T) {
	o := healthy(21, 100)
	s, b := newFakeServer(t, o), openBrowser(t)
	b.open(s.URL)
	b.awaitText("headline", calm)
	b.await("polling once a second", func() string { // a stall makes some intervals longer, but not all of them
		before := s.polls.Load()
		time.Sleep(3 * time.Second)
		if n := s.polls.Load() - before; n < 2 {
			return fmt.Sprintf("%d polls in 3 s", n)
		}
		return ""
	})
	s.state.Store(nil)
	b.awaitText("headline", unknown)
	b.awaitText("summary", "No contact for ")
	b.expectNone("the title is not marked", `return document.title.startsWith('? eos') ? [] : [document.title]`)
	b.awaitText("runbook", "Open the runbook")
	b.awaitScript("the runbook of another member", `const {href} = document.getElementById('runbook')
		return href === 'https://m2.example.org:9080/page/manual.html?runbook.md' ? '' : href`)
	b.picture("old", laptop, "dark")
	b.picture("old", laptop, "light")
	s.state.Store(o)
	b.awaitText("headline", calm)

	s.unauthorized.Store(true) // like a member that has just started
	b.awaitText("login", "Log in again")
	b.expectNone("the board is shown", `return document.getElementById('board').checkVisibility() ? ['#board'] : []`)
	b.picture("login", laptop, "dark")
	b.picture("login", phone, "light")
	s.unauthorized.Store(false)
	b.awaitText("headline", calm)
}

// TestPicture takes the picture in docs/monitoring.md, of the page that a sandbox serves: start `roundtable sandbox
// --producers 21 --readers 1`, make a backup, and run its job with a period of an hour: a run waits minutes for
// finality. After a few rounds, with the address that it printed:
//
//	ROUNDTABLE_PAGE='http://127.0.0.1:PORT/#key=KEY' ROUNDTABLE_PICTURE=$PWD/docs/images/dashboard.png go test ./test/page -run TestPicture
func TestPicture(t *testing.T) {
	page, file := os.Getenv("ROUNDTABLE_PAGE"), os.Getenv("ROUNDTABLE_PICTURE")
	if page == "" || file == "" {
		t.Skip("ROUNDTABLE_PAGE and ROUNDTABLE_PICTURE name no page and no file")
	}
	b := openBrowser(t)
	b.open(page)
	for !strings.Contains(b.text("round"), "0:47") { // up to a round away
		time.Sleep(50 * time.Millisecond)
	}
	picture := b.screenshot(false)
	if err := os.WriteFile(file, picture, 0o644); err != nil {
		t.Fatal(err)
	}
	if len(picture) > 200<<10 {
		t.Errorf("the picture has %d bytes, too many for a README", len(picture))
	}
}
