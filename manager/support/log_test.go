package support

import (
	"os"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/config"
)

func TestAPageSaysWhatItLeavesOut(t *testing.T) {
	l, log := newLog(config.Default())
	for range 5 {
		log.Info("short")
	}
	if got := l.Page(Query{Last: 2}).Omitted; got != (wire.Omitted{More: 3}) {
		t.Errorf("the last two lines: got %+v", got)
	}
	for range 2 * maxClassBytes / maxTextBytes {
		log.Info(strings.Repeat("x", maxTextBytes))
	}
	for name, c := range map[string]struct {
		query     Query
		discarded bool
	}{
		"all":            {Query{}, true},
		"a long period":  {Query{Since: time.Now().Add(-time.Hour)}, true},
		"a later period": {Query{Since: time.Now().Add(time.Hour)}, false},
		"another source": {Query{Source: wire.SourceNodeos}, false},
	} {
		if got := l.rawPage(c.query).Omitted; (got.Before != "") != c.discarded {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestARotatedLogIsNotTakenForComplete(t *testing.T) {
	home := t.TempDir()
	l, log := newLog(config.Default())
	log.Info("old")
	saveNow(l, home)
	if err := os.Rename(savedFile(home), savedFile(home)+".1"); err != nil {
		t.Fatal(err)
	}
	l, _ = newLog(config.Default())
	if _, err := l.Load(home); err != nil {
		t.Fatal(err)
	}
	if page := l.Page(Query{}); page.Omitted.Before != page.Lines[0].At {
		t.Errorf("got %+v, want the time of the first line", page.Omitted)
	}
}
