package relays

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/internal/clock"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// serverHeader is added to the manual's configuration. It names the server that answered.
const serverHeader = "X-Server"

type server struct{ name, address string }

// startBalancer runs HAProxy as the manual does, with a path for its health check, and returns its address.
func startBalancer(t *testing.T, check string, servers ...server) string {
	t.Helper()
	address := box.FreeAddress(t)
	manual := kit.ReadFile(t, "../../docs/reference/public-api.md")
	config := regexp.MustCompile("(?s)```haproxy\n(.*?\n) +server ").FindStringSubmatch(manual)[1]
	config = regexp.MustCompile(`bind .*`).ReplaceAllString(config, "bind "+address)
	config = strings.Replace(config, "/v1/health", check, 1) + "    http-response set-header " + serverHeader + " %s\n"
	for _, s := range servers {
		config += fmt.Sprintf("    server %s %s\n", s.name, s.address)
	}
	proxy := exec.CommandContext(t.Context(), "haproxy", "-db", "-f", kit.WriteFile(t, filepath.Join(t.TempDir(), "cfg"), config))
	box.Must(t, proxy.Start())
	t.Cleanup(func() { _ = proxy.Wait() })
	box.Eventually(t, patience, "HAProxy", func(ctx context.Context) error { return ask(ctx, address) })
	return address
}

// ask sends a request that no cache answers.
func ask(ctx context.Context, address string) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/v1/chain/get_account",
		strings.NewReader(`{"account_name":"eosio"}`))
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	body, err := io.ReadAll(answer.Body)
	if err == nil && answer.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", answer.Status, body)
	}
	return err
}

// startLoad sends requests without retrying any, until the returned function is called. A failed one fails the test.
func startLoad(t *testing.T, address string) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var clients sync.WaitGroup
	var answered atomic.Int64
	for range 2 {
		clients.Go(func() {
			for clock.Sleep(ctx, 50*time.Millisecond) == nil {
				if err := ask(ctx, address); err != nil && ctx.Err() == nil {
					t.Errorf("a request failed at %s: %v", time.Now().UTC().Format(time.StampMilli), err)
					return
				}
				answered.Add(1)
			}
		})
	}
	return sync.OnceFunc(func() {
		cancel()
		clients.Wait()
		t.Logf("%d requests were answered", answered.Load())
	})
}
