package drill

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"roundtable/fsm"
	"roundtable/internal/clock"
	"roundtable/internal/pace"
)

// The load on each member's API is just within docs/reference/limits.md, and leaves room for the drill's own requests.
const (
	loadAddresses         = 4
	connectionsPerAddress = 245
	streamsPerAddress     = 16
	claimsPerAddress      = fsm.MaxWorkers
	// refusedPause keeps clients that are refused from spinning. They share the machine with the cluster.
	refusedPause = 200 * time.Millisecond
)

// costlyReads are the paths that take a manager the most work. MEMBER is its id. NUMBER changes with each request, which
// defeats the cache.
var costlyReads = []string{
	"/cluster", "/cluster/jobs", "/cluster/plans", "/cluster/tokens", "/cluster/report", "/health", "/metrics",
	"/cluster/history?limit=NUMBER", "/cluster/timeline?limit=NUMBER",
	"/cluster/members/MEMBER/logs", "/cluster/members/MEMBER/support",
}

// requestLoad is a crowd of clients, each of which repeats its request as soon as it has the answer.
type requestLoad struct {
	cancel            context.CancelFunc
	clients           sync.WaitGroup
	queue             pace.Queue // the drill's proxies and its stall monitor share this process
	answered, refused atomic.Int64
}

// loadDialers returns one dialer for each address of the clients.
func (d *drill) loadDialers() []*net.Dialer {
	if d.opts.Namespaces { // only the bridge's one address reaches the members
		return []*net.Dialer{{}}
	}
	dialers := make([]*net.Dialer, loadAddresses)
	for i := range dialers {
		dialers[i] = &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 200, byte(1+i))}}
	}
	return dialers
}

func (d *drill) startRequests(ctx context.Context) *requestLoad {
	l := new(requestLoad)
	ctx, l.cancel = context.WithCancel(ctx)
	for _, m := range d.Members {
		for _, dialer := range d.loadDialers() {
			for n := range connectionsPerAddress {
				transport := &http.Transport{DialContext: dialer.DialContext}
				client := &http.Client{Transport: d.withToken(d.loadToken, transport)}
				l.clients.Go(func() {
					defer transport.CloseIdleConnections()
					l.repeat(ctx, client, m, n)
				})
			}
		}
	}
	return l
}

// loadRequest returns a request of an address's nth client.
func loadRequest(ctx context.Context, m *Member, n, count int) (*http.Request, error) {
	switch {
	case n < streamsPerAddress:
		return http.NewRequestWithContext(ctx, http.MethodGet, m.API+"/cluster/events?since=0", nil)
	case n < streamsPerAddress+claimsPerAddress:
		body := fmt.Sprintf(`{"worker":"load-%d","can":[%q]}`, n-streamsPerAddress, loadAbility)
		claim, err := http.NewRequestWithContext(ctx, http.MethodPost, m.API+"/cluster/work/claim?wait=1m",
			strings.NewReader(body))
		if err == nil {
			claim.Header.Set("Content-Type", "application/json")
		}
		return claim, err
	}
	values := strings.NewReplacer("MEMBER", m.ID, "NUMBER", strconv.Itoa(1000+n*1000+count))
	return http.NewRequestWithContext(ctx, http.MethodGet, m.API+values.Replace(costlyReads[n%len(costlyReads)]), nil)
}

func (l *requestLoad) repeat(ctx context.Context, client *http.Client, m *Member, n int) {
	for count := 0; ctx.Err() == nil; count++ {
		l.queue.Yield()
		request, err := loadRequest(ctx, m, n, count)
		if err == nil {
			err = discardAnswer(client, request)
		}
		if err == nil {
			l.answered.Add(1)
		} else if ctx.Err() == nil {
			l.refused.Add(1)
			_ = clock.Sleep(ctx, refusedPause) // the loop checks ctx
		}
	}
}

func discardAnswer(client *http.Client, request *http.Request) error {
	response, err := client.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	if response.StatusCode >= http.StatusBadRequest {
		return errors.New(response.Status)
	}
	return err
}

// stop ends the requests, and describes them. It fails if none was answered, since the drill then proves nothing.
func (l *requestLoad) stop() (string, error) {
	l.cancel()
	l.clients.Wait()
	text := fmt.Sprintf("%d requests answered and %d refused", l.answered.Load(), l.refused.Load())
	if l.answered.Load() == 0 {
		return text, errors.New("drill: load: " + text)
	}
	return text, nil
}
