package page_test

import (
	"strings"
	"testing"
)

// markupScript lists Markdown syntax that was left unrendered.
const markupScript = `
const texts = [...document.querySelectorAll('main *')].filter(e => !e.closest('code')).flatMap(e => [...e.childNodes])
return texts.filter(n => n.nodeType === 3 && /\*\*|\]\(|^#+ |^\||<!--/.test(n.data)).map(n => n.data.slice(0, 80))
  .concat([...document.querySelectorAll('code')].map(c => c.textContent).filter(c => c.startsWith('\x60')))`

// TestManual: a link scrolls to its section, and no page shows raw Markdown.
func TestManual(t *testing.T) {
	s, b := newFakeServer(t, nil), openBrowser(t)
	for page, heading := range map[string]string{
		"troubleshooting.md#lost-quorum": "Lost quorum", "operate.md#witness": "Witness", "config.md#tls": "[tls]",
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
