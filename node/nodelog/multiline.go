package nodelog

import (
	"context"
	"log/slog"
	"time"

	"roundtable/internal/clock"
	"roundtable/internal/logkey"
	"roundtable/internal/private"
	"roundtable/internal/redact"
)

const (
	maxMessageGap      = time.Second            // a longer gap between lines ends a message
	joinDelay          = 200 * time.Millisecond // minimum wait for more lines, rounded up to joinTick
	joinTick           = 500 * time.Millisecond
	dropReportInterval = 10 * time.Second // how often dropped lines are reported
)

// record is a line queued for slog, with secrets masked.
type record struct {
	at     time.Time // when it was read
	stream string
	text   string
	line   Line // the message's parsed first line, if it was in nodeos' format
	level  slog.Level
	more   bool // this line continues a message
}

// sidecarLogLine is a line of sidecar output.
type sidecarLogLine struct {
	name string
	text private.Output
}

// write joins lines into messages and passes them to slog, where it may block.
func (p *Pipeline) write() {
	defer close(p.done)
	open := map[string]record{}
	flush := func() {
		for stream := range open {
			p.emit(open, stream)
		}
	}
	var reportedDrops uint64
	var reported time.Time
	report := func() {
		if n := p.dropped.Load(); n > reportedDrops && time.Since(reported) > dropReportInterval {
			p.cfg.Log.Warn("lines are missing here: this log is written too slowly", "lines", n-reportedDrops)
			reportedDrops = n
			reported = time.Now()
		}
	}
	timer := time.NewTimer(joinDelay)
	timer.Stop()
	for {
		select {
		case r, ok := <-p.queue:
			if !ok {
				flush()
				for len(p.sidecarQueue) > 0 {
					p.emitSidecar(<-p.sidecarQueue)
				}
				return
			}
			if m, found := open[r.stream]; found && r.more {
				if len(m.text)+len(r.text) < maxMessageSize {
					m.text += "\n" + r.text
					open[r.stream] = m
				}
				continue
			}
			p.emit(open, r.stream)
			report()
			open[r.stream] = r
			timer.Reset(joinDelay + clock.UntilTick(time.Now().Add(joinDelay), joinTick))
		case l := <-p.sidecarQueue:
			p.emitSidecar(l)
		case <-timer.C:
			flush()
			report()
		}
	}
}

func (p *Pipeline) emitSidecar(l sidecarLogLine) {
	l.text.Log(p.cfg.Sidecar, slog.LevelInfo, "a sidecar printed", logkey.Part, "sidecar "+l.name)
}

func (p *Pipeline) emit(open map[string]record, stream string) {
	m, found := open[stream]
	if !found {
		return
	}
	delete(open, stream)
	r := slog.NewRecord(m.at, m.level, redact.NodeSettings(m.text), 0)
	if m.line.File != "" {
		r.AddAttrs(slog.String("thread", m.line.Thread), slog.String("file", m.line.File), slog.String("func", m.line.Func))
	}
	if stream != "stderr" {
		r.AddAttrs(slog.String("stream", stream))
	}
	_ = p.cfg.Log.Handler().Handle(context.Background(), r) // slog.Logger would overwrite the timestamp
}
