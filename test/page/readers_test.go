package page_test

import (
	"testing"

	"roundtable/api/wire"
)

// TestReaders: the card appears with the first reader, and a reader's trouble does not hide that the cluster signs.
func TestReaders(t *testing.T) {
	const hidden = `return document.getElementById('readers').checkVisibility() ? 'it is shown' : ''`
	s, b := newFakeServer(t, healthy(21, 100)), openBrowser(t)
	b.open(s.URL)
	b.awaitText("headline", calm)
	b.awaitScript("no card without readers", hidden)

	o := healthy(21, 100)
	add := func(id, node string, r wire.ReaderSummary) {
		m := o.Members[1]
		m.ID, m.Role, m.Leader, m.Fit, m.Reason = id, wire.RoleReader, false, false, "is a reader: it never signs"
		m.Node, m.Reader, m.Firehose = node, &r, id+".example.org:10015"
		o.Members = append(o.Members, m)
	}
	add("r1", "running", wire.ReaderSummary{
		State: wire.ReaderRunning, Head: 418204113, Final: 418204111, LastUploaded: 418204099, Streams: 12,
	})
	add("r2", "backoff", wire.ReaderSummary{State: wire.ReaderFailed, Held: wire.HeldForFailure, Head: 418203960})
	add("r3", "running", wire.ReaderSummary{State: wire.ReaderUnknown})
	o.Alerts = []wire.Alert{newAlert(wire.Warning, "r2", "reader r2 has failed", ": line 7: unknown kind <b>X</b>")}
	o.Alerts[0].Code, o.Alerts[0].Hint = wire.AlertReaderDown, "roundtable reader status"
	s.state.Store(o)
	b.awaitVerdict(calm, "Check the readers.")
	for _, text := range []string{"418,204,099", "r1.example.org:10015", "none yet", "unknown kind <b>X</b>"} {
		b.awaitText("readers", text)
	}
	b.awaitText("list", "reader, node held")
	b.expectNone("the rows", `const rows = [...document.querySelectorAll('.reader')]
		const got = rows.map(row => row.dataset.tone + ' ' + row.querySelector('dd').textContent).join(', ')
		const unfit = [...document.querySelectorAll('.member[data-tone="bad"]')].map(row => row.textContent)
		return got === 'good 418,204,113, bad 418,203,960, bad ?' ? unfit : [got]`)
	for _, on := range []screen{phone, laptop} {
		b.use(on, "light")
		b.expectNone(on.name, faultsScript)
		b.eval(`document.getElementById('readers').scrollIntoView(); return true`, new(bool))
		b.picture("readers", on, "light")
	}

	s.state.Store(healthy(21, 100))
	b.awaitScript("no card after the last reader is removed", hidden)
}
