package page_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
)

// decemberReport has a long outage, a failover and a few minor losses.
func decemberReport() wire.SlotReport {
	r := wire.SlotReport{
		Cluster: "eos", Producers: []string{"mybp"}, From: "2025-12-01", To: "2025-12-31",
		Due: 238_612, Signed: 238_548, Missed: 64, Minor: 3, Percent: new(99.973),
		CountedSince: "2025-12-03T00:00:00.000Z",
		Uncounted:    []wire.Uncounted{{Since: "2025-12-20T10:00:00.000Z", Until: "2025-12-20T10:00:06.000Z"}},
		Outages: []wire.Outage{{
			Since: "2025-12-14T03:12:05.000Z", Until: "2025-12-14T03:20:35.000Z", FirstSlot: 1000, LastSlot: 2019, Missed: 59,
			Times: 1, Accounts: []string{"mybp"}, Cause: "chain_lost", Text: "the cluster had lost the chain",
			Detail: "our nodes seem to have no peers but each other", Also: []string{"nodeos did not produce"},
		}, {
			Since: "2025-12-22T17:40:01.000Z", Until: "2025-12-22T17:40:02.000Z", FirstSlot: 9000, LastSlot: 9001, Missed: 2,
			Times: 1, Accounts: []string{"mybp"}, Cause: "failover", Text: "failover from m1 to m2", Detail: "<b>not heard</b>",
		}},
	}
	missed := map[int]int{9: 3, 14: 59, 22: 2}
	for day := 1; day <= 31; day++ {
		d := wire.ReportDay{Date: fmt.Sprintf("2025-12-%02d", day), Missed: missed[day]}
		if day >= 3 {
			d.Due = 8228
		}
		r.Days = append(r.Days, d)
	}
	return r
}

func TestReport(t *testing.T) {
	b := openBrowser(t)
	s := newFakeServer(t, healthy(21, 100))
	s.set("report", decemberReport())
	b.open(s.URL + "/")
	b.awaitText("ours-title", "Our last windows")
	b.click("Report", "")
	b.awaitText("details-title", "December 2025")
	b.awaitText("details-state", "99.973 % signed")
	for _, want := range []string{
		"238,612", "Not counted before Dec 3, 00:00:00, 2025.", "Not counted from Dec 20, 10:00:00 to Dec 20, 10:00:06.",
		"Dec 14, 03:12:05", "8 min", "The cluster had lost the chain. Our nodes seem to have no peers but each other.",
		"Also: nodeos did not produce.", "<b>not heard</b>",
	} {
		if got := b.text("sections"); !strings.Contains(got, want) {
			t.Errorf("got %q, want it to have %q", got, want)
		}
	}
	for _, on := range []screen{laptop, phone} {
		for _, theme := range []string{"light", "dark"} {
			b.use(on, theme)
			b.expectNone(on.name+", "+theme, faultsScript)
			b.expectNone(on.name+": want a visible bar for each day, as high as its misses", `
				const bars = [...document.querySelectorAll('.chart i')], box = day => bars[day - 1].getBoundingClientRect()
				const isOrdered = box(14).height > box(9).height && box(9).height > box(10).height
				const kinds = [1, 9, 10].map(day => bars[day - 1].dataset.slot).join()
				const isRight = bars.length === 31 && isOrdered && box(31).width >= 4 && kinds === 'open,missed,signed'
				return isRight ? [] : [bars.length + ' bars: ' + kinds]`)
			b.picture("report", on, theme)
		}
	}

	s.set("report", http.StatusInternalServerError)
	b.click("← November 2025", "")
	b.awaitText("details-note", "This could not be loaded")
	b.awaitScript("the address of November", `return location.hash === '#report/2025-11' ? '' : location.hash`)
}
