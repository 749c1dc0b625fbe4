package view

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/term"
)

func printed(print func(*term.Printer)) string {
	var text strings.Builder
	print(&term.Printer{Writer: &text, Now: func() time.Time { return time.Date(2026, 3, 1, 12, 0, 2, 0, time.UTC) }})
	return text.String()
}

func TestConflictsThatAreNotListedAreCounted(t *testing.T) {
	reader := wire.Reader{Conflicts: strings.Fields("a b c d e f g"), ConflictCount: 100}
	if got, want := conflictList(reader), "a, b, c, d, e and 95 more"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestReaders(t *testing.T) {
	list := []wire.Reader{{
		Member: "r1", State: wire.ReaderRunning, Restarts: 1, Held: wire.HeldForSpool,
		Head: 1250, HeadTime: "2026-03-01T12:00:00.000Z", Final: 1248, First: 100, StartBlock: 100, StopBlock: 9000,
		LastBundled: 1199, Store: "s3://blocks/eos", StoreError: "access\x1b[0m denied", BacklogBytes: 2048,
		Spool: wire.ReaderSpool{Files: 11, Bytes: 3 << 20, AgeSeconds: 550}, Conflicts: strings.Fields("a b c d e f g"),
		Gaps: []wire.BlockRange{{From: 300, To: 300}, {From: 500, To: 620}}, FillError: "r2 lacks them too",
		Listen: "10.0.0.4:10015", TLS: true, Streams: 2,
	}, {
		Member: "r2", State: wire.ReaderUnknown, Error: "cannot ask r2: no answer in 3s", Hint: "roundtable status",
	}, {
		Member: "r3", State: wire.ReaderFailed, Error: "a bad line", Head: 250, HeadTime: "2027-01-01T00:00:00.000Z",
		Final: 248, First: 2, LastBundled: 199, LastUploaded: 199, Listen: "10.0.0.5:10015",
	}}
	want := `r1
  state     running, after 1 restart
  node      held until the waiting files are uploaded
  head      1250 (2 s ago)
  final     1248
  first     100
  range     from 100 to 9000
  unread    2.0 KiB
  gaps      300, 500 to 620
  filling   r2 lacks them too
  store     s3://blocks/eos
  bundles   written up to block 1199, none uploaded yet
  waiting   11 files, 3.0 MiB, the oldest for 9 min
  uploads   access [0m denied
  conflicts a, b, c, d, e and 2 more
  grpc      10.0.0.4:10015, with TLS; 2 streams

r2
  state     unknown
  error     cannot ask r2: no answer in 3s
  try       roundtable status

r3
  state     failed
  error     a bad line
  head      250 (0 s ago)
  final     248
  first     2
  unread    0 B
  bundles   uploaded up to block 199
  grpc      10.0.0.5:10015, without TLS; 0 streams
`
	if diff := cmp.Diff(want, printed(func(w *term.Printer) { Readers(w, list) })); diff != "" {
		t.Error(diff)
	}
}

func TestStatusShowsReadersWithoutCallingThemUnfit(t *testing.T) {
	reader := func(id, node string, r wire.ReaderSummary) wire.Member {
		return wire.Member{
			ID: id, Role: wire.RoleReader, Alive: r.State != wire.ReaderUnknown, Node: node, Reason: "is a reader",
			Reader: &r, Firehose: id + ":10015",
		}
	}
	o := wire.Overview{Members: []wire.Member{
		reader("r1", "running", wire.ReaderSummary{State: wire.ReaderRunning, Head: 250, Final: 248, Missing: 3, Streams: 1}),
		reader("r2", "running", wire.ReaderSummary{State: wire.ReaderUnknown}),
		reader("r3", "backoff", wire.ReaderSummary{
			State: wire.ReaderFinished, Held: wire.HeldForStopBlock, Head: 199, Final: 199, LastUploaded: 199,
		}),
	}}
	text := printed(func(w *term.Printer) { Status(w, o, nil) })
	words := strings.Join(strings.Fields(text), " ")
	for _, want := range []string{
		"reader r1: running; head 250, final 248, uploaded none yet; missing 3 blocks; 1 stream at r1:10015 reader",
		"r2: unknown reader r3: finished; head 199, final 199, uploaded 199 cluster",
		"r3 reader held ? ? ? +0 ms -",
	} {
		if !strings.Contains(words, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
	if strings.Contains(text, "not fit") {
		t.Errorf("a reader is called unfit:\n%s", text)
	}
}
