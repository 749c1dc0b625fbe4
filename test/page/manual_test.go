package page_test

import (
	"slices"
	"strings"
	"testing"
)

// markupScript lists Markdown syntax that was left unrendered.
const markupScript = `
const texts = [...document.querySelectorAll('main *')].filter(e => !e.closest('code')).flatMap(e => [...e.childNodes])
return texts.filter(n => n.nodeType === 3 && /\*\*|\]\(|^#+ |^\||<!--/.test(n.data)).map(n => n.data.slice(0, 80))
  .concat([...document.querySelectorAll('code')].map(c => c.textContent).filter(c => c.startsWith('\x60')))`

const typeScript = `
const field = document.getElementById('search')
field.value = arguments[0]
field.dispatchEvent(new Event('input'))`

// TestManual: a link scrolls to its section, and no page shows raw Markdown.
func TestManual(t *testing.T) {
	s, b := newFakeServer(t, nil), openBrowser(t)
	for page, heading := range map[string]string{
		"troubleshooting.md#lost-quorum": "Lost quorum", "operate.md#restart-nodeos": "Restart nodeos",
		"config.md#tls": "[tls]",
		"monitoring.md": "Monitoring", "runbook.md": "Runbook",
	} {
		b.open(s.URL + "/page/manual.html?" + page)
		b.awaitScript("the top heading of "+page, `
			const top = [...document.querySelectorAll('h1, h2, h3')].find(h => h.getBoundingClientRect().bottom > 0)
			return top?.textContent === arguments[0] ? '' : 'got ' + top?.textContent`, heading)
		b.picture("manual-"+strings.ToLower(strings.Fields(heading)[0]), laptop, "light")
		b.expectNone(page+" shows raw Markdown", markupScript)
	}
}

func TestManualLinksOnlyToItsOwnPages(t *testing.T) {
	s, b := newFakeServer(t, nil), openBrowser(t)
	const linkedPages = `[...document.querySelectorAll('main a[href^="manual.html?"]')].map(a => a.search.slice(1))`
	open := func(page string) (linked []string) {
		b.open(s.URL + "/page/manual.html?" + page)
		b.awaitScript("the page "+page, `return document.querySelector('h1') ? '' : 'it has no heading'`)
		b.eval("return "+linkedPages, &linked)
		return linked
	}
	pages := open("")
	if !slices.Contains(pages, "security.md") {
		t.Fatalf("got the pages %q, want security.md among them", pages)
	}
	for _, page := range pages {
		for _, linked := range open(page) {
			if !slices.Contains(pages, linked) {
				t.Errorf("%s links to %s, which the manual does not have", page, linked)
			}
		}
	}
}

func TestManualSearch(t *testing.T) {
	s, b := newFakeServer(t, nil), openBrowser(t)
	b.open(s.URL + "/page/manual.html")
	b.awaitScript("the list of pages", `
		const titles = [...document.querySelectorAll('main li')].map(item => item.textContent)
		return ['Finalizer keys', 'Last resort', 'Limits'].filter(title => !titles.includes(title)).join()`)
	b.picture("manual-pages", laptop, "light")
	for query, want := range map[string]string{
		"finalizer": "finalizer.md#finalizer-keys", "firewall": "troubleshooting.md#a-firewall-blocks-a-port",
		"disk full": "troubleshooting.md#disk", "no_holder": "troubleshooting.md#no-member-may-sign",
		"setting_waits": "operate.md#change-configtoml", "NobodySigns": "alerts.md#alert-nobodysigns",
		"unregprod": "last-resort.md#last-resort", "finalzer": "finalizer.md#finalizer-keys",
		"how do I restart nodeos?": "operate.md#restart-nodeos", "no space left on device": "troubleshooting.md#disk",
		"update nodeos": "operate.md#upgrade-nodeos", "dirty flag": "troubleshooting.md#database-dirty-flag-set",
		"VM snapshot":         "troubleshooting.md#hosts-were-restored-from-vm-snapshots",
		"rotate S3 secret":    "backups.md#rotate-the-s3-secret",
		"delete node":         "operate.md#remove-a-member",  // synonyms
		"gossip key rotation": "security.md#gossip-key",      // an ending
		"wintess":             "operate.md#witness",          // a typo near the start
		"restore backup":      "backups.md#restore-a-member", // a word of the page's title
	} {
		b.eval(typeScript, nil, query)
		b.awaitScript("the first three results for "+query, `
			const links = [...document.querySelectorAll('#results ol a')].slice(0, 3).map(a => a.href.split('?')[1])
			return links.includes(arguments[0]) ? '' : 'got ' + links`, want)
		b.picture("manual-search-"+strings.Fields(query)[0], laptop, "light")
	}
	b.eval(typeScript, nil, "<img src=x> zzzz")
	b.awaitText("results", "No section has all of these words.")
}

func TestSearchExcerpts(t *testing.T) {
	page := "# Page\n\nAn opening.\n\n" +
		"| key | default | meaning |\n|---|---|---|\n| `slots` | 8 | the lease's length |\n" +
		"| `cron` | | as in `* * *`, or [hourly](jobs.md) |\n\n" +
		"| cause | cure |\n|---|---|\n| **full** | run `du \\| sort` |\n" +
		"| long | " + strings.Repeat("A sentence. ", 30) + "Do not drop the needle |\n"
	s, b := newFakeServer(t, nil), openBrowser(t)
	b.open(s.URL + "/page/manual.html?runbook.md") // a page loads the index only for a search
	b.eval(`window.fetch = async name => new Response(name === 'pages.txt' ? 'page.md' : arguments[0])`, nil, page)
	for query, want := range map[string]string{
		"page":   "An opening.",
		"lease":  "slots — default: 8; meaning: the lease's length",
		"hourly": "cron — meaning: as in * * *, or hourly",
		"sort":   "full — run du | sort",
		"needle": "long — … Do not drop the needle",
	} {
		b.eval(typeScript, nil, query)
		b.awaitText("results", want)
		if got := strings.TrimPrefix(b.text("results"), "Page"); got != want {
			t.Errorf("%s: got the excerpt %q, want %q", query, got, want)
		}
	}
}
