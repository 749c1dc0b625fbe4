package backup

import (
	"sync"
	"time"
)

// progress reports an operation's progress a few times a second. It is safe for concurrent use, and never calls report
// concurrently.
type progress struct {
	mu       sync.Mutex
	report   func(Progress)
	p        Progress
	reported time.Time
	force    bool // send the next report regardless of the interval
}

const reportInterval = 200 * time.Millisecond

func newProgress(report func(Progress), text string, total int64) *progress {
	p := &progress{report: report, p: Progress{Text: text, Total: total}, force: true}
	p.add(0, 0)
	return p
}

func (p *progress) add(done, stored int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.p.Done += done
	p.p.Stored += stored
	p.p.Total = max(p.p.Total, p.p.Done)
	if p.p.Total > 0 {
		p.p.Percent = max(p.p.Percent, int(min(99, 100*float64(p.p.Done)/float64(p.p.Total))))
	}
	p.send(time.Now())
}

// total sets the amount of work, once it is known.
func (p *progress) total(n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.p.Total = n
}

// end reports completion, regardless of the counts.
func (p *progress) end(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.p.Percent = 100
	p.p.Text = text
	p.p.Done = p.p.Total
	p.force = true
	p.send(time.Now())
}

func (p *progress) send(now time.Time) {
	if p.report == nil || (!p.force && now.Sub(p.reported) < reportInterval) {
		return
	}
	p.reported = now
	p.force = false
	p.report(p.p)
}
