package relays

import (
	"context"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"roundtable/internal/clock"
)

type request struct{ path, body string }

var (
	getInfo     = request{"chain/get_info", "{}"}
	getAccount  = request{"chain/get_account", `{"account_name":"eosio"}`}
	getOldBlock = request{"chain/get_block", `{"block_num_or_id":3}`}
	getHealth   = request{"health", ""}
)

// answer is what became of a request.
type answer struct {
	request
	sent   time.Time
	status int    // 0: there was none
	server string // that HAProxy chose
}

func (a answer) failed() bool { return a.status == 0 || a.status >= http.StatusBadGateway }

// oneConnectionEach is a client that, like most of the public, does not come back on the same connection.
var oneConnectionEach = &http.Client{Timeout: 30 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

// send makes one attempt.
func (r request) send(address string) answer {
	a := answer{request: r, sent: time.Now()}
	resp, err := oneConnectionEach.Post("http://"+address+"/v1/"+r.path, "", strings.NewReader(r.body))
	if err != nil {
		return a
	}
	defer resp.Body.Close()
	if _, err := io.Copy(io.Discard, resp.Body); err == nil {
		a.status, a.server = resp.StatusCode, resp.Header.Get(serverHeader)
	}
	return a
}

// keepAsking sends the requests at an interval, without waiting for the answers. The returned function stops that, and
// returns all answers.
func keepAsking(ctx context.Context, address string, every time.Duration, requests ...request) (stop func() []answer) {
	ctx, cancel := context.WithCancel(ctx)
	var pending sync.WaitGroup
	var mu sync.Mutex
	var answers []answer
	pending.Go(func() {
		for clock.Sleep(ctx, every) == nil {
			for _, r := range requests {
				pending.Go(func() {
					a := r.send(address)
					mu.Lock()
					defer mu.Unlock()
					answers = append(answers, a)
				})
			}
		}
	})
	return func() []answer {
		cancel()
		pending.Wait()
		return answers
	}
}

// countStatuses returns how often each status occurs.
func countStatuses(answers []answer) map[int]int {
	counts := map[int]int{}
	for _, a := range answers {
		counts[a.status]++
	}
	return counts
}
