package support

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/internal/logkey"
)

// logBlocks logs enough lines about blocks to fill their buffer and their file a little more than once.
func logBlocks(log *slog.Logger, from int) (next int) {
	const count = maxClassBytes / 250
	nodeos := log.With(logkey.Part, wire.SourceNodeos)
	for num := from; num < from+count; num++ {
		nodeos.Info(blockMessage(num))
	}
	return from + count
}

func blockMessage(num int) string {
	return fmt.Sprintf("%s block 86839b0042e89e11... #%d @ 2026-11-21T00:33:59.000 signed by eosio [trxs: 0, lib: 111, "+
		"net: 0, cpu: 100 us, elapsed: 44 us, latency: 9 ms]", []string{"Produced", "Received"}[num%2], num)
}

// readAll returns the messages of all pages, and how many pages told of a gap.
func readAll(l *Log, q Query) (messages []string, gaps int) {
	for {
		page := l.rawPage(q)
		for _, line := range page.Lines {
			messages = append(messages, line.Message)
		}
		if page.Gap {
			gaps++
		}
		if q.After = page.Next; page.Next == page.Newest {
			return messages, gaps
		}
	}
}

func TestBlockLinesDisplaceNoOtherLines(t *testing.T) {
	home := t.TempDir()
	l, log := newLog(config.Default())
	log.Warn("round missed")
	log.With(logkey.Part, wire.SourceNodeos).Info("switching forks")
	next, saved := 1, int64(0)
	for range 3 {
		next = logBlocks(log, next)
		saveAfter(l, home, saved)
		saved = l.newest
	}
	log.Info("stopping")
	saveAfter(l, home, saved)
	restarted, _ := newLog(config.Default())
	if _, err := restarted.Load(home); err != nil {
		t.Fatal(err)
	}
	for name, l := range map[string]*Log{"in memory": l, "saved": restarted} {
		all, _ := readAll(l, Query{})
		got := slices.Concat(all[:2], all[len(all)-2:])
		if want := []string{"round missed", "switching forks", blockMessage(next - 1), "stopping"}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q at the ends, want %q", name, got, want)
		}
		if ofNodeos := l.Page(Query{Source: wire.SourceNodeos, Last: 1}).Lines; ofNodeos[0].Message != got[2] {
			t.Errorf("%s: got %q as the last line of nodeos, want %q", name, ofNodeos[0].Message, got[2])
		}
	}
}

func TestDiscardedBlockLinesAreOneGap(t *testing.T) {
	l, log := newLog(config.Default())
	for range 3 * maxPageBytes / 1000 {
		log.Warn(strings.Repeat("x", 1000))
	}
	logBlocks(log, 1)
	for q, want := range map[Query]int{{}: 1, {Level: "warn"}: 0, {Source: wire.SourceManager}: 0} {
		if _, got := readAll(l, q); got != want {
			t.Errorf("%+v: got %d pages with a gap, want %d", q, got, want)
		}
	}
}
