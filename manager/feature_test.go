package manager

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"roundtable/api"
	"roundtable/api/status"
	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/test/kit"
)

// kettle is a feature that boils on request, and raises an alert while it does.
type kettle struct {
	boiling atomic.Bool
	loops   atomic.Int32 // running
}

func (k *kettle) loop(ctx context.Context) {
	k.loops.Add(1)
	<-ctx.Done()
	k.loops.Add(-1)
}

func (k *kettle) extension(api.Config) api.Extension {
	boil := func(*api.Request) (api.Response, error) {
		k.boiling.Store(true)
		return api.Response{Body: "boiling"}, nil
	}
	return api.Extension{
		Name:   "kettle",
		Routes: []api.Route{{Method: http.MethodPost, Path: "/kettle", Role: wire.Operate, Handle: boil}},
		Alerts: status.Rule{
			Types: []status.AlertType{{Code: "kettle_boils", Severity: wire.Critical, Link: "kettle.md"}},
			Check: func(_ *status.Snapshot, alerts *status.Alerts) {
				if k.boiling.Load() {
					alerts.Add("kettle_boils", "the kettle is boiling")
				}
			},
		},
		Metrics: prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "kettle_loops", Help: "Running loops."},
			func() float64 { return float64(k.loops.Load()) }),
	}
}

func TestFeature(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for the notifier's startup delay")
	}
	var notified atomic.Bool
	webhook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "the kettle is boiling") {
			notified.Store(true)
		}
	}))
	defer webhook.Close()
	c := witnessConfig(t)
	c.Notify.WebhookFile = filepath.Join(t.TempDir(), "webhook")
	if err := os.WriteFile(c.Notify.WebhookFile, []byte(webhook.URL), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := PermitFounding(c.Manager.Home); err != nil {
		t.Fatal(err)
	}
	k := new(kettle)
	stop := startManager(t, c, feature{
		Name: "kettle", Run: k.loop, Extension: k.extension,
		Lead: func(ctx context.Context, _ time.Time) { k.loop(ctx) },
	})

	expectLine(t, c, http.MethodPost, "/kettle", "boiling")
	expectLine(t, c, http.MethodGet, "/cluster/events", `"code":"kettle_boils"`) // waits until the member has caught up
	expectLine(t, c, http.MethodGet, "/cluster", `"code":"kettle_boils"`)
	expectLine(t, c, http.MethodGet, "/metrics", `roundtable_alerts{code="kettle_boils",severity="critical"} 1`)
	kit.AwaitTrue(t, time.Minute, "the notification", notified.Load)
	kit.AwaitEqual(t, time.Minute, "running loops", k.loops.Load, 2)
	expectLine(t, c, http.MethodGet, "/metrics", "kettle_loops 2")
	if stop(); k.loops.Load() != 0 {
		t.Error("a loop outlived the manager")
	}
}

// expectLine sends a request to the manager's socket, and reads the response until a line contains want.
func expectLine(t *testing.T, c *config.Config, method, path, want string) {
	t.Helper()
	dial := func(context.Context, string, string) (net.Conn, error) { return net.Dial("unix", c.APISocket()) }
	client := http.Client{Timeout: time.Minute, Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}}
	req, _ := http.NewRequest(method, "http://localhost"+path, nil)
	resp, err := client.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if strings.Contains(lines.Text(), want) {
			return
		}
	}
	t.Errorf("%s %s: %s, without %q", method, path, resp.Status, want)
}
