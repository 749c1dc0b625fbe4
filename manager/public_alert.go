package manager

import (
	"context"
	"fmt"
	"strings"
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/internal/clock"
	"roundtable/internal/notify"
)

const (
	rejectionWindow         = 5 * time.Minute
	rejectionSampleInterval = 5 * time.Second
	// rejectionThreshold is how many rejected requests within rejectionWindow raise the alert. Even a node crash fails
	// a few requests.
	rejectionThreshold = 10
)

// overloadOutcomes are the rejections that more capacity or a higher limit would have avoided.
var overloadOutcomes = []struct{ outcome, text string }{
	{"timeout", "waited longer than public_api.timeout"},
	{"connections", "exceeded public_api.max_connections"},
	{"busy", "were large, and arrived while too many other large requests were running"},
}

// rejectionLog holds samples of the public API's request counts by outcome for the last rejectionWindow, oldest first.
type rejectionLog struct {
	samples notify.Value[[]map[string]uint64]
}

func (l *rejectionLog) follow(ctx context.Context, count func() map[string]uint64) {
	for l.add(count()); clock.Sleep(ctx, clock.NextTick(rejectionSampleInterval)) == nil; {
		l.add(count())
	}
}

func (l *rejectionLog) add(counts map[string]uint64) {
	old := l.samples.Load()
	old = old[max(0, len(old)-int(rejectionWindow/rejectionSampleInterval)):]
	l.samples.Store(append(old[:len(old):len(old)], counts))
}

// recent returns the number of rejected requests in the period, and their causes.
func (l *rejectionLog) recent() (total uint64, causes []string) {
	samples := l.samples.Load()
	if len(samples) == 0 {
		return 0, nil
	}
	for _, o := range overloadOutcomes {
		if n := samples[len(samples)-1][o.outcome] - samples[0][o.outcome]; n > 0 {
			total += n
			causes = append(causes, fmt.Sprintf("%d %s", n, o.text))
		}
	}
	return total, causes
}

func (l *rejectionLog) extension(api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		if total, causes := l.recent(); total >= rejectionThreshold {
			alerts.Add("requests_refused", "the public API of %s is refusing requests", s.Self).
				Detail(": in the last %.0f minutes, %s", rejectionWindow.Minutes(), strings.Join(causes, ", and ")).
				Member(s.Self).Shared()
		}
	}
	return api.Extension{Name: "public api", Alerts: status.Rule{Check: check}}
}
