package drill

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestSoakProgressReadsAChainThatBeginsLate(t *testing.T) {
	c := &soakCluster{drill: *drillWithLedger(t, t.TempDir()), began: time.Now()}
	c.opts.Profile = "mainnet"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"member":"m1","earliest_available_block_num":%d,"head_block_num":%[1]d,"block_num":%[1]d,`+
			`"timestamp":"2025-01-01T00:00:00.000"}`, c.firstBlock())
	}))
	defer server.Close()
	c.http = server.Client()
	m := c.Members[0]
	m.remote = true
	m.API = server.URL
	m.client = c.http
	m.http = server.Listener.Addr().(*net.TCPAddr).Port
	if got := c.progress(t.Context(), cpuTimes{}); !strings.HasPrefix(got, "missed ") {
		t.Errorf("got %q, want the counts", got)
	}
}
