package manager

import (
	"context"
	"fmt"
	"strings"
	"time"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/clock"
	"roundtable/notify"
)

const (
	refusalsPeriod = 5 * time.Minute
	refusalsEvery  = 5 * time.Second
	// manyRefusals is how many rejected requests within refusalsPeriod raise the alert. A node crash alone fails a few.
	manyRefusals = 10
)

// overloadOutcomes are the rejections that more capacity or a higher limit would have avoided.
var overloadOutcomes = []struct{ outcome, text string }{
	{"timeout", "waited longer than public_api.timeout"},
	{"connections", "exceeded public_api.max_connections"},
	{"busy", "were large, and arrived while too many other large requests were running"},
}

// refusalLog holds samples of the public API's request counts by outcome for the last refusalsPeriod, oldest first.
type refusalLog struct {
	samples notify.Value[[]map[string]uint64]
}

func (l *refusalLog) follow(ctx context.Context, count func() map[string]uint64) {
	for l.add(count()); clock.Sleep(ctx, clock.NextTick(refusalsEvery)) == nil; {
		l.add(count())
	}
}

func (l *refusalLog) add(counts map[string]uint64) {
	old := l.samples.Load()
	old = old[max(0, len(old)-int(refusalsPeriod/refusalsEvery)):]
	l.samples.Store(append(old[:len(old):len(old)], counts))
}

// recent returns the number of rejected requests in the period, and their causes.
func (l *refusalLog) recent() (total uint64, causes []string) {
	samples := l.samples.Load()
	if len(samples) == 0 {
		return 0, nil
	}
	for _, o := range overloadOutcomes {
		if n := samples[len(samples)-1][o.outcome] - samples[0][o.outcome]; n > 0 {
			total, causes = total+n, append(causes, fmt.Sprintf("%d %s", n, o.text))
		}
	}
	return total, causes
}

func (l *refusalLog) extension(api.Config) api.Extension {
	check := func(s *status.Snapshot, alerts *status.Alerts) {
		if total, causes := l.recent(); total >= manyRefusals {
			alerts.Add("requests_refused", "the public API of %s refuses requests", s.Self).
				Detail(": in the last %.0f minutes, %s", refusalsPeriod.Minutes(), strings.Join(causes, ", and ")).
				Member(s.Self).Shared()
		}
	}
	return api.Extension{Name: "public api", Alerts: status.Rule{Check: check}}
}
