package nodelog

import (
	"bytes"
	"fmt"
	"io"
	"log/slog"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
)

// plainly is a pipeline without its short cuts: line after line, each a string of its own.
func plainly(text string) (events []Event, last, logged []string, stats Stats) {
	stats.ByLevel = map[string]uint64{"debug": 0, "info": 0, "warn": 0, "error": 0, "none": 0}
	var m message
	for text != "" {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		if line = strings.TrimRight(line, "\r"); len(line) > maxLineSize {
			line = line[:maxLineSize]
			stats.Truncated++
		}
		line = Mask(line)
		stats.Lines++
		last = append(last, line[:min(len(line), maxRecentLineSize)])
		l, parsed := plainLine(line)
		e, found := Event{Kind: EventDirty, Level: slog.LevelError, Message: line}, line == "Database dirty flag set"
		level, said := "none", line
		if parsed {
			e, found = eventOf(l)
			level, said = strings.ToLower(l.Level.String()), l.Message
		}
		stats.ByLevel[level]++
		if found {
			e.Stream = "stderr"
			stats.Events++
			events = append(events, e)
		}
		if parsed || !m.continuedBy(line) {
			known := true
			if m = (message{begun: true, level: levelOf(&l), allowsUnformatted: l.Level >= slog.LevelWarn}); !parsed {
				m, known = unformattedMessage(line)
			}
			if !known {
				stats.Unknown++
			}
		}
		if m.level >= slog.LevelInfo && (parsed || line != "") {
			logged = append(logged, said)
		}
	}
	return events, last[max(0, len(last)-40):], logged, stats
}

// FuzzPipeline compares a pipeline with the plain way, whatever the text is and wherever a read ends.
func FuzzPipeline(f *testing.F) {
	day := must[[]byte](f)(os.ReadFile("../testdata/day.txt"))
	for from := 0; from < len(day); from += 20000 {
		f.Add(day[from:min(len(day), from+23000)], uint16(from))
	}
	key := must[[]byte](f)(os.ReadFile("../testdata/exits/key-mismatch.txt"))
	f.Add(key, uint16(100))
	f.Add([]byte(infoLine+strings.Repeat("x", maxRecentLineSize)+"\r\n\n\r\n"+warnLine+
		"\n    {}\nDatabase dirty flag set\n"+strings.Repeat("KEY:a ", 3000)), uint16(1))
	f.Fuzz(func(t *testing.T, text []byte, cut uint16) {
		if bytes.Count(text, []byte("\n")) >= recordQueueSize {
			t.Skip("more than the log's queue holds")
		}
		events, last, logged, stats := plainly(string(text))
		for name, r := range map[string]*bytes.Reader{"whole": bytes.NewReader(text), "halves": bytes.NewReader(text)} {
			c := &catcher{}
			var got []Event
			p := NewPipeline(PipelineConfig{Lines: 40, Log: slog.New(atInfo{c}), Brief: name == "halves", OnEvent: func(e Event) { got = append(got, e) }})
			in := iotest.HalfReader(r)
			if name == "whole" {
				in = r
			}
			at := min(int(cut), len(text))
			if at = bytes.LastIndexByte(text[:at], '\n') + 1; at > 0 { // two outputs in turns are as one
				if err := p.Read("stderr", bytes.NewReader(text[:at])); err != nil {
					t.Fatal(err)
				}
				_, _ = r.Seek(int64(at), io.SeekStart)
			}
			if err := p.Read("stderr", in); err != nil {
				t.Fatal(err)
			}
			p.Close()
			want := slices.Clone(events)
			for i := range want {
				if kind := want[i].Kind; name == "halves" && (kind == EventProduced || kind == EventReceived) {
					want[i].Message = ""
				}
			}
			var said []string
			for _, line := range c.got {
				_, line, _ = strings.Cut(line, " ")
				said = append(said, line)
			}
			if !slices.Equal(got, want) { // only now: none of their strings may have changed meanwhile
				t.Errorf("%s: events %+v, want %+v", name, got, want)
			}
			if lines := p.Lines(0); !slices.Equal(lines, last) {
				t.Errorf("%s: last lines %q, want %q", name, lines, last)
			}
			if a, b := strings.Join(said, "\n"), strings.Join(logged, "\n"); a != b && len(a) < maxMessageSize {
				t.Errorf("%s: logged %q, want %q", name, a, b)
			}
			if s := p.Stats(); fmt.Sprint(s) != fmt.Sprint(stats) {
				t.Errorf("%s: counted %+v, want %+v", name, s, stats)
			}
		}
	})
}
