package nodelog

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

const (
	infoLine = "info  2026-11-21T00:34:32.241 nodeos    main.cpp:158                  main                 ] "
	warnLine = "warn  2026-11-21T00:34:32.241 nodeos    main.cpp:158                  main                 ] "
)

// heard is what a pipeline makes of a text: its events, its lines, and its counters.
func heard(t *testing.T, r io.Reader) (all []string, stats Stats) {
	t.Helper()
	p := NewPipeline(PipelineConfig{Lines: 2000, OnEvent: func(e Event) { all = append(all, fmt.Sprintf("%+v", e)) }})
	defer p.Close()
	if err := p.Read("stderr", r); err != nil {
		t.Fatal(err)
	}
	return append(all, p.Lines(0)...), p.Stats()
}

// TestPipelineReadsPieces: how the text is cut by the pipe makes no difference.
func TestPipelineReadsPieces(t *testing.T) {
	text := string(must[[]byte](t)(os.ReadFile("../testdata/day.txt")))
	text = strings.TrimSuffix(text, "\n")
	want, stats := heard(t, strings.NewReader(text))
	if stats.Lines != uint64(strings.Count(text, "\n")+1) || stats.Events < 400 || stats.Unknown != 0 {
		t.Errorf("%+v", stats)
	}
	for name, r := range map[string]io.Reader{
		"bytes": iotest.OneByteReader(strings.NewReader(text)), "halves": iotest.HalfReader(strings.NewReader(text)),
		"with the end": iotest.DataErrReader(strings.NewReader(text)),
	} {
		got, other := heard(t, r)
		if !slices.Equal(got, want) || fmt.Sprint(other) != fmt.Sprint(stats) {
			t.Errorf("%s: %+v, want %+v", name, other, stats)
		}
	}
}

// TestPipelineCutsLines at the same length wherever a read ends.
func TestPipelineCutsLines(t *testing.T) {
	for _, length := range []int{maxLineSize - 1, maxLineSize, maxLineSize + 1, readBufferSize - 1, readBufferSize,
		readBufferSize + 1, 3 * readBufferSize} {
		text := strings.Repeat("x", length) + "\nnext\n"
		for name, r := range map[string]io.Reader{"whole": strings.NewReader(text), "halves": iotest.HalfReader(strings.NewReader(text))} {
			c := &catcher{}
			p := NewPipeline(PipelineConfig{Log: slog.New(c)})
			if err := p.Read("stderr", r); err != nil {
				t.Fatal(err)
			}
			p.Close()
			want := []string{"INFO " + text[:min(length, maxLineSize)], "INFO next"}
			if s := p.Stats(); !slices.Equal(c.got, want) || s.Lines != 2 ||
				s.Truncated == 1 != (length > maxLineSize) {
				t.Errorf("%d, %s: %d messages, %+v", length, name, len(c.got), s)
			}
		}
	}
}

// TestPipelineKeepsTrouble: a flood does not displace warnings, and the log says that lines are missing.
func TestPipelineKeepsTrouble(t *testing.T) {
	c := &catcher{block: make(chan struct{})}
	p := NewPipeline(PipelineConfig{Log: slog.New(c)})
	for i := range 2 * recordQueueSize {
		p.Line("stderr", fmt.Appendf(nil, infoLine+"flood %d", i))
	}
	for i := range 50 {
		p.Line("stderr", fmt.Appendf(nil, warnLine+"trouble %d", i))
		p.Line("stderr", []byte("    its context"))
	}
	if s := p.Stats(); s.Dropped < recordQueueSize-2 || s.Dropped > recordQueueSize {
		t.Errorf("%+v", s)
	}
	close(c.block)
	p.Close()
	trouble, missing := 0, 0
	for _, line := range c.got {
		if strings.HasPrefix(line, "WARN trouble ") && strings.HasSuffix(line, "\n    its context") {
			trouble++
		}
		if strings.HasPrefix(line, "WARN lines are missing here") {
			missing++
		}
	}
	if trouble != 50 || missing != 1 {
		t.Errorf("%d warnings of 50, %d times told that lines are missing", trouble, missing)
	}
}

type atInfo struct{ slog.Handler }

func (h atInfo) Enabled(_ context.Context, l slog.Level) bool { return l >= slog.LevelInfo }

// TestPipelineLeavesOutUnwantedMessages with all of their lines, but counts them.
func TestPipelineLeavesOutUnwantedMessages(t *testing.T) {
	c := &catcher{}
	p := NewPipeline(PipelineConfig{Log: slog.New(atInfo{c})})
	if err := p.Read("stderr", strings.NewReader(infoLine+"Starting block #2\n    {}\n\nDMLOG START_BLOCK 2\nunknown\n    more\n")); err != nil {
		t.Fatal(err)
	}
	p.Close()
	if s := p.Stats(); !slices.Equal(c.got, []string{"INFO unknown\n    more"}) || s.Lines != 6 || s.Unknown != 1 {
		t.Errorf("%q %+v", c.got, s)
	}
}

// TestLinesOfOlderVersions: EOSIO 2 and Leap have the same format and other words.
func TestLinesOfOlderVersions(t *testing.T) {
	const block = "... #7 @ 2026-11-21T00:33:59.000 signed by eosio [trxs: 2, lib: 6, "
	for message, want := range map[string]Event{
		"Produced block 86839b0042e89e11" + block + "confirmed: 0]":                                                      {Kind: EventProduced},
		"Received block 86839b0042e89e11" + block + "conf: 0, latency: 12 ms]":                                           {Kind: EventReceived, Latency: 12 * time.Millisecond},
		"Received block 86839b0042e89e11" + block + "conf: 0, net: 96, cpu: 100, elapsed: 50, time: 90, latency: -3 ms]": {Kind: EventReceived, Latency: -3 * time.Millisecond},
		"start listening for http requests (boost::beast)":                                                               {Kind: EventHTTPUp},
		"starting listener, max clients is 25":                                                                           {Kind: EventP2PUp},
		"Reached configured maximum block 10; terminating":                                                               {Kind: EventStopBlock},
		"Block 60 reached configured maximum block 60; terminating":                                                      {Kind: EventStopBlock},
	} {
		if strings.Contains(message, block) {
			want.Block.Num, want.Block.ID, want.Block.Slot = 7, "86839b0042e89e11", slotOf(t, "2026-11-21T00:33:59.000")
			want.Producer, want.LIB, want.Transactions = "eosio", 6, 2
		}
		l, ok := Parse("info  2026-11-21T00:33:59.123 thread-0  producer_plugin.cpp:2182       produce_block        ] " + message)
		want.Message, want.Time = l.Message, l.Time
		if e, found := eventOf(l); !ok || !found || e != want {
			t.Errorf("%s: %v %+v", message, found, e)
		}
	}
}
