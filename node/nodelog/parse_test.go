package nodelog

import (
	"log/slog"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
)

func eventOf(l Line) (Event, bool) { return new(timeParser).parseEvent(&l) }

func TestParse(t *testing.T) {
	for _, c := range []struct {
		text string
		want Line
	}{
		{"info  2026-11-21T00:33:01.270 nodeos    main.cpp:158                  main                 ] nodeos started",
			Line{slog.LevelInfo, time.Date(2026, 11, 21, 0, 33, 1, 270e6, time.UTC), "nodeos", "main.cpp", 158, "main", "nodeos started"}},
		{"<4>warn  2026-11-21T00:33:51.200 nodeos    producer_plugin.cpp:2090      determine_pending_bl ] Not producing",
			Line{slog.LevelWarn, time.Date(2026, 11, 21, 0, 33, 51, 200e6, time.UTC), "nodeos", "producer_plugin.cpp", 2090, "determine_pending_bl", "Not producing"}},
		{"error 2026-11-21T00:43:10.853 resmon-0  file_space_handler.hpp:97     is_threshold_exceede ] a ] b",
			Line{slog.LevelError, time.Date(2026, 11, 21, 0, 43, 10, 853e6, time.UTC), "resmon-0", "file_space_handler.hpp", 97, "is_threshold_exceede", "a ] b"}},
		{"info  2021-03-02T10:00:00.123 thread-0  producer_plugin.cpp:123 produce_block ] Produced block",
			Line{slog.LevelInfo, time.Date(2021, 3, 2, 10, 0, 0, 123e6, time.UTC), "thread-0", "producer_plugin.cpp", 123, "produce_block", "Produced block"}},
		{"info  2026-11-21T00:33:01.270 my nodeos main.cpp:158                  main                 ] nodeos started",
			Line{slog.LevelInfo, time.Date(2026, 11, 21, 0, 33, 1, 270e6, time.UTC), "my nodeos", "main.cpp", 158, "main", "nodeos started"}},
		{"info  2026-11-21T00:33:01.270 nodeos    main.cpp:69                   log_non_default_opti ] ",
			Line{slog.LevelInfo, time.Date(2026, 11, 21, 0, 33, 1, 270e6, time.UTC), "nodeos", "main.cpp", 69, "log_non_default_opti", ""}},
	} {
		if got, ok := Parse(c.text); !ok || got != c.want {
			t.Errorf("%q: %v %+v", c.text, ok, got)
		}
	}
	for _, bad := range []string{
		"", "rethrow", "    {}", "info", "info  2026-13-21T00:33:01.270 nodeos    main.cpp:158 main ] x", "appbase: exception thrown",
		"infos 2026-11-21T00:33:01.270 nodeos    main.cpp:158 main ] x", "info  2026-11-21T00:33:01.270 nodeos    main.cpp main ] x",
		"info  2026-11-21T00:33:01.270 nodeos    main.cpp:158 main x", "Database dirty flag set",
	} {
		if got, ok := Parse(bad); ok {
			t.Errorf("%q was taken as %+v", bad, got)
		}
	}
}

// plainLine is Parse without its short cuts.
func plainLine(s string) (Line, bool) {
	var l Line
	if len(s) > 3 && s[0] == '<' && s[1] >= '0' && s[1] <= '9' && s[2] == '>' {
		s = s[3:]
	}
	level, rest := word(s)
	switch level {
	case "debug":
		l.Level = slog.LevelDebug
	case "info":
		l.Level = slog.LevelInfo
	case "warn":
		l.Level = slog.LevelWarn
	case "error":
		l.Level = slog.LevelError
	default:
		return Line{}, false
	}
	stamp, rest := word(rest)
	var ok bool
	if l.Time, ok = plainTime(stamp); !ok {
		return Line{}, false
	}
	if len(rest) < threadWidth {
		return Line{}, false
	}
	l.Thread = strings.TrimSpace(rest[:threadWidth]) // a file's name may contain spaces
	where, rest := word(rest[threadWidth:])
	colon := strings.LastIndexByte(where, ':')
	if colon <= 0 || colon == len(where)-1 || l.Thread == "" {
		return Line{}, false
	}
	n, ok := parseDigits(where[colon+1:])
	if !ok {
		return Line{}, false
	}
	l.File, l.Line = where[:colon], n
	end := strings.Index(rest, " ] ")
	if end < 0 {
		if !strings.HasSuffix(rest, " ]") {
			return Line{}, false
		}
		end, rest = len(rest)-2, rest+" "
	}
	l.Func = strings.TrimSpace(rest[:end])
	l.Message = rest[end+3:]
	return l, l.Func != ""
}

func plainTime(s string) (time.Time, bool) {
	t, err := time.Parse(TimeLayout, s)
	return t, err == nil && t.Format(TimeLayout) == s // time.Parse takes `.+27` and `,270`, too
}

// blockMessage is what nodeos writes of a block, in all versions since EOSIO 2.0.
var blockMessage = regexp.MustCompile(`^(Produced|Received) block ([0-9a-f]{16})\.\.\. #(\d{1,9}) @ (\S+) signed by ([^\s\[]+) \[trxs: (\d{1,9}), lib: (\d{1,9})` +
	`(?:, (?:conf|confirmed|net|cpu|elapsed|time|applying time|producing time): \d+(?: us)?)*(?:, latency: (-?\d{1,9}) ms)?\]$`)

// FuzzParse compares what is parsed with what the plain ways find.
func FuzzParse(f *testing.F) {
	for _, file := range []string{"../testdata/lines.txt", "../testdata/day.txt"} {
		for line := range strings.Lines(string(must[[]byte](f)(os.ReadFile(file)))) {
			f.Add(strings.TrimSuffix(line, "\n"))
		}
	}
	shared := new(timeParser) // as in a pipeline: it remembers the last line
	f.Fuzz(func(t *testing.T, s string) {
		s = Mask(s)
		var l Line
		ok := shared.parseLine(s, &l)
		if want, is := plainLine(s); is != ok || l != want && ok {
			t.Fatalf("%q:\n%v %+v, want\n%v %+v", s, ok, l, is, want)
		}
		if !ok {
			return
		}
		e, found := shared.parseEvent(&l)
		m := blockMessage.FindStringSubmatch(l.Message)
		if m == nil {
			return
		}
		at, ok := plainTime(m[4])
		if found != ok {
			t.Fatalf("%q: %v %+v", l.Message, found, e)
		}
		if !found {
			return
		}
		number := func(s string) int { n, _ := strconv.Atoi(s); return n }
		want := Event{Kind: EventKind(strings.ToLower(m[1])), Time: l.Time, Level: l.Level, Message: l.Message, Producer: m[5],
			Block: chain.Block{Slot: chain.SlotAt(at.UnixMilli()), Num: uint32(number(m[3])), ID: m[2]}, Transactions: number(m[6]),
			LIB: uint32(number(m[7])), Latency: time.Duration(number(m[8])) * time.Millisecond}
		if e != want {
			t.Fatalf("%q:\n%+v, want\n%+v", l.Message, e, want)
		}
	})
}

// TestEventsOfRecordedLines parses lines of real runs and counts the events.
func TestEventsOfRecordedLines(t *testing.T) {
	var events []Event
	p := NewPipeline(PipelineConfig{OnEvent: func(e Event) { events = append(events, e) }})
	file := must[*os.File](t)(os.Open("../testdata/lines.txt"))
	defer func() { _ = file.Close() }()
	if err := p.Read("stderr", file); err != nil {
		t.Fatal(err)
	}
	p.Close()
	first := map[EventKind]Event{}
	n := map[EventKind]int{}
	for _, e := range events {
		if n[e.Kind]++; n[e.Kind] == 1 {
			first[e.Kind] = e
		}
	}
	for kind, at := range map[EventKind]int{
		EventStarted: 2, EventReceived: 3, EventPaused: 2, EventDoubleProduced: 1, EventForkSwitch: 1, EventStaleHead: 3,
		EventForked: 1, EventSpaceWarning: 3, EventExiting: 1, EventProduceFailed: 2, EventChainStarted: 1, EventNotProducing: 10,
	} {
		if n[kind] != at {
			t.Errorf("%s: %d events, want %d", kind, n[kind], at)
		}
	}
	if e := first[EventReceived]; e.Block != (chain.Block{Slot: slotOf(t, "2026-11-21T00:33:02.000"), Num: 2, ID: "b014fdb5e1af4e9b"}) ||
		e.Producer != "eosio" || e.LIB != 0 || e.Latency < time.Second || e.Stream != "stderr" {
		t.Errorf("received: %+v", e)
	}
	if e := first[EventStaleHead]; e.Block != (chain.Block{Num: 1, ID: "000000010c9bd0220aad1ed75d59c4ceb44189c741b2dc5654b16b2b0860b4a5"}) {
		t.Errorf("stale head: %+v", e)
	}
	if e := first[EventNotProducing]; e.Reason != "production is explicitly paused" || e.Block.Slot != slotOf(t, "2026-11-21T00:33:52.000") {
		t.Errorf("not producing: %+v", e)
	}
	if e := first[EventDoubleProduced]; e.Producer != "prodbbbb" || e.Block.Num != 113 {
		t.Errorf("double produced: %+v", e)
	}
	if e := first[EventProduceFailed]; e.Reason != "3120003 no_lease" || e.Level != slog.LevelWarn {
		t.Errorf("produce failed: %+v", e)
	}
	if s := p.Stats(); s.Unknown > 1 { // one line in the excerpt has no context
		t.Errorf("%d unknown lines", s.Unknown)
	}
}

func TestBlockEvents(t *testing.T) {
	for _, c := range []struct {
		msg  string
		want Event
	}{
		{"Produced block f5687976592d9e2f... #55 @ 2026-11-21T00:37:38.000 signed by eosio [trxs: 3, lib: 54, confirmed: 0, net: 0, cpu: 100 us, elapsed: 33 us, producing time: 462 us]",
			Event{Kind: EventProduced, Block: chain.Block{Slot: slotOf(t, "2026-11-21T00:37:38.000"), Num: 55, ID: "f5687976592d9e2f"}, Producer: "eosio", LIB: 54, Transactions: 3}},
		{"Received block 86839b0042e89e11... #112 @ 2026-11-21T00:33:59.000 signed by eosio [trxs: 0, lib: 111, net: 0, cpu: 100 us, elapsed: 44 us, applying time: 216 us, latency: -411 ms]",
			Event{Kind: EventReceived, Block: chain.Block{Slot: slotOf(t, "2026-11-21T00:33:59.000"), Num: 112, ID: "86839b0042e89e11"}, Producer: "eosio", LIB: 111, Latency: -411 * time.Millisecond}},
	} {
		got, ok := eventOf(Line{Message: c.msg})
		c.want.Message = c.msg
		if !ok || got != c.want {
			t.Errorf("%v %+v", ok, got)
		}
	}
	for _, bad := range []string{"Produced block x... #1 @ 2026-11-21T00:33:59.000 signed by a [", "Produced block f5687976592d9e2f... #x @", "Not producing block because", "Produced block "} {
		if e, ok := eventOf(Line{Message: bad}); ok {
			t.Errorf("%q gave %+v", bad, e)
		}
	}
}

func TestMask(t *testing.T) {
	const wif = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3" // the well-known development key
	for in, want := range map[string]string{
		`Malformed signature provider: "EOS7y=KEY:` + wif + `": {"x":1}`: `Malformed signature provider: "EOS7y=KEY:***": {"x":1}`,
		"signature-provider = EOS6=KEY:***":                              "signature-provider = EOS6=KEY:***",
		"bare " + wif + " end":                                           "bare *** end",
		`{"spec":"` + wif[:30]:                                           `{"spec":"***`,
		"PVT_K1_2bfGi9rYsXQSXXTvJbDAPhHLQUojjaNLomdm3cEJ1XTzMqUt3V,":     "***,",
		"PVT_BLS_abc-_9=":                                                "***",
		"x=KEY:PVT_BLS_abc":                                              "x=KEY:***",
		"KEOSD:unix:///run/x.sock EOS5":                                  "KEOSD:unix:///run/x.sock EOS5",
		"block 5Kabc":                                                    "block 5Kabc",
		"] Non-default options: http-alias = secret, plugin = x":         "] Non-default options: ***",
	} {
		if got := Mask(in); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}
