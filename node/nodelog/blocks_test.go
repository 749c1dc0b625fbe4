package nodelog

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestBlockLinesReachTheLog: at the default level and in both formats, the log has each of nodeos' lines about a block
// word for word, so that a search that matched the message of a plain nodeos still does.
func TestBlockLinesReachTheLog(t *testing.T) {
	day := must[[]byte](t)(os.ReadFile("../testdata/day.txt"))
	lines := regexp.MustCompile(`(?m)^.* \] ((?:Produced|Received) block .*)$`).FindAllStringSubmatch(string(day), 400)
	var text, json bytes.Buffer
	p := NewPipeline(PipelineConfig{
		Log: slog.New(slog.NewMultiHandler(slog.NewTextHandler(&text, nil), slog.NewJSONHandler(&json, nil))),
	})
	kinds := map[string]bool{}
	for _, line := range lines {
		kinds[strings.Fields(line[1])[0]] = true
		p.Line("stderr", []byte(line[0]))
	}
	p.Close()
	if len(kinds) != 2 {
		t.Fatalf("the recording has lines of the kinds %v, want Produced and Received", kinds)
	}
	for format, log := range map[string]string{"text": text.String(), "json": json.String()} {
		for _, line := range lines {
			if got := strings.Count(log, line[1]); got == 0 {
				t.Fatalf("the %s log has %q %d times, want at least once", format, line[1], got)
			}
		}
	}
}

// stamps is a slog handler that keeps the times of the messages.
type stamps struct {
	catcher
	times []time.Time
}

func (s *stamps) Handle(_ context.Context, r slog.Record) error {
	s.times = append(s.times, r.Time)
	return nil
}

// TestALineHasTheTimeAtWhichNodeosWroteIt: waiting for further lines of a message does not shift its time.
func TestALineHasTheTimeAtWhichNodeosWroteIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &stamps{}
		p := NewPipeline(PipelineConfig{Log: slog.New(log)})
		want := time.Now()
		p.Line("stderr", []byte(infoLine))
		time.Sleep(time.Second)
		p.Close()
		if len(log.times) != 1 || !log.times[0].Equal(want) {
			t.Errorf("got the times %v, want %v", log.times, want)
		}
	})
}
