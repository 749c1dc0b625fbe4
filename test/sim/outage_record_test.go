package sim_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
)

// outageRun is all that the rules get: the oracle, and what the operator could see.
type outageRun struct {
	ledger ledger
	faults []injection

	yieldedFrom chain.Slot // the outside node's first slot; 0 without a yield

	samples  []sample
	messages []message
	report   finalReport
}

// injection is a fault as it happened. Its step names members by their ids.
type injection struct {
	step
	from, until time.Time
}

// sample is what the monitor and the running members showed at one moment.
type sample struct {
	at      time.Time
	pings   int64 // so far
	members []memberSample
}

// memberSample is a member's answer to GET /cluster, and its gauge.
type memberSample struct {
	Production wire.Production `json:"production"`
	Alerts     []wire.Alert    `json:"alerts"`
	Standing   string          `json:"standing"`

	id      string
	uptime  time.Duration
	cutOff  bool // see isCutOff
	scraped bool
	gauge   string // "" if the metrics lack it
}

const (
	sampleInterval = 10 * time.Second
	scrapeEvery    = 6 // samples; the members take turns, since a scrape is costly
)

var producingGauge = regexp.MustCompile(`(?m)^roundtable_producing (.*)$`)

// takeSample asks all running members.
func (r *outageRun) takeSample(w *world) error {
	s := sample{at: time.Now(), pings: w.receiver.pings.Load()}
	for i, m := range w.members {
		if !m.up() {
			continue
		}
		shown := memberSample{id: m.id, uptime: time.Since(m.monitor.started), cutOff: w.isCutOff(m)}
		shown.scraped = len(r.samples)%scrapeEvery == 2*i
		if err := shown.read(m.monitor); err != nil {
			return fmt.Errorf("%s: %w", m.id, err)
		}
		s.members = append(s.members, shown)
	}
	r.samples = append(r.samples, s)
	return nil
}

func (s *memberSample) read(from *monitor) error {
	overview, err := from.get("/cluster")
	if err != nil {
		return err
	}
	if s.scraped {
		metrics, err := from.get("/metrics")
		if err != nil {
			return err
		}
		if match := producingGauge.FindSubmatch(metrics); match != nil {
			s.gauge = string(match[1])
		}
	}
	return json.Unmarshal(overview, s)
}

// verdict returns what a message tells its reader about production.
func (m message) verdict() string {
	text := strings.ToLower(m.Production)
	switch {
	case strings.Contains(text, "unknown"):
		return wire.VerdictUnknown
	case strings.Contains(text, "schedule"):
		return wire.VerdictIdle
	case strings.HasPrefix(text, "not producing here"): // but on the node that we yielded to
		return wire.VerdictProducing
	case strings.HasPrefix(text, "not producing"):
		return wire.VerdictOut
	case strings.Contains(text, "producing"):
		return wire.VerdictProducing
	}
	return ""
}

func clockTime(t time.Time) string { return t.UTC().Format(time.TimeOnly) }

// String returns the faults, the ledger, the members' verdicts and the messages, in the order of time.
func (r *outageRun) String() string {
	var lines []string
	add := func(at time.Time, format string, args ...any) {
		lines = append(lines, clockTime(at)+" "+fmt.Sprintf(format, args...))
	}
	for _, f := range r.faults {
		add(f.from, "fault: %s", strings.Join(strings.Fields(f.Kind+" "+f.Who+" "+f.To+" "+f.Way), " "))
		add(f.until, "fault: %s ends", f.Kind)
	}
	for _, s := range r.ledger.stretches {
		add(s.from, "ledger: %q", s.verdict)
	}
	shown := map[string]string{}
	for _, s := range r.samples {
		for _, m := range s.members {
			text := fmt.Sprintf("%q, critical: %v, cut off: %v", m.Production.Verdict, m.criticalCodes(), m.cutOff)
			if shown[m.id] != text {
				shown[m.id] = text
				add(s.at, "%s shows %s", m.id, text)
			}
		}
	}
	for _, m := range r.messages {
		add(m.at, "%s sends %q%s", m.Teller, m.Production, m.describeEvents())
	}
	for _, w := range r.report.round.Windows {
		add(slotTime(w.First), "counted: %s %s", w.Producer, w.Slots)
	}
	for _, g := range r.report.round.Gaps {
		add(slotTime(g.First), "not counted until %s", clockTime(slotTime(g.Last+1)))
	}
	slices.Sort(lines)
	for _, e := range slices.Backward(r.report.incidents) {
		lines = append(lines, fmt.Sprintf("incident from %s to %s: %s", e.Since, e.Until, e.Text))
	}
	return strings.Join(lines, "\n")
}

func (m message) describeEvents() (text string) {
	for _, e := range m.Events {
		text += fmt.Sprintf("\n\t%s %s %s", e.Severity, e.Key, e.State)
		if e.Cause != "" {
			text += ", caused by " + e.Cause
		}
		if e.Repeat {
			text += " (repeat)"
		}
	}
	return text
}

func (s memberSample) criticalCodes() (codes []string) {
	for _, a := range s.Alerts {
		if a.Severity == wire.Critical {
			codes = append(codes, a.Code)
		}
	}
	return codes
}
