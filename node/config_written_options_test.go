package node

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/internal/durable"
	"roundtable/node/nodeapi"
	"roundtable/node/nodelog"
	"roundtable/test/kit"
)

// TestNodeTakesWrittenOptions starts a nodeos, ROUNDTABLE_TEST_NODEOS or the stand-in, with lines that its manual shows: several p2p endpoints, gossip with its
// key, and the API at several addresses.
func TestNodeTakesWrittenOptions(t *testing.T) {
	bin := buildSim(t)
	bin = cmp.Or(os.Getenv("ROUNDTABLE_TEST_NODEOS"), bin)
	dir, ours, open, p2p := t.TempDir(), kit.LoopbackAddress(t), kit.LoopbackAddress(t), kit.LoopbackAddress(t)
	more := kit.LoopbackAddress(t)
	b := must[Built](t)(Build(Settings{HTTP: ours, P2P: p2p, AgentName: "a", Producers: []string{"prodaaaa"}, Keys: []string{devPub}, Socket: filepath.Join(dir, "gate.sock"),
		Template: "chain-state-db-size-mb = 256\np2p-listen-endpoint = 0.0.0.0:9876:600KB/s\np2p-listen-endpoint = " + more + ":trx:1MiB/s\n" +
			"p2p-server-address = p2p.example.org:9876\np2p-server-address = bp.example.org:9877\n" + gossip + "signature-provider = " + peerPub + "=KEY:" + peerPriv + "\n" +
			"http-server-address = http-category-address\nhttp-category-address = chain_ro," + open + "\nhttp-category-address = producer_ro,./producer.sock\n"}))
	logging := must[[]byte](t)(BuildLogging(nil))
	if err := errors.Join(durable.Write(dir+"/config/config.ini", b.Text), durable.Write(dir+"/config/logging.json", logging)); err != nil {
		t.Fatal(err)
	}
	r := newRig(t, "", func(c *Config) {
		c.Path, c.ConfigDir, c.DataDir, c.Env, c.StartDown = bin, dir+"/config", dir+"/data", nil, true
		c.Pipeline, c.Client = nodelog.NewPipeline(nodelog.PipelineConfig{}), must[*nodeapi.Client](t)(nodeapi.New(nodeapi.Config{Addr: ours}))
	})
	defer r.cfg.Pipeline.Close()
	defer r.cfg.Client.Close()
	if err := r.Start(t.Context(), "--genesis-json", newGenesis(t)); err != nil {
		t.Fatal(err, strings.Join(r.cfg.Pipeline.Lines(20), "\n"))
	}
	if paused, err := r.cfg.Client.Paused(t.Context()); err != nil || !paused {
		t.Errorf("at the manager's address: paused %v, %v", paused, err)
	}
	unix := &http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", dir+"/data/producer.sock")
	}}}
	for _, c := range []struct {
		client *http.Client
		url    string
		status int
	}{
		{http.DefaultClient, "http://" + open + "/v1/chain/get_info", 200}, {http.DefaultClient, "http://" + open + "/v1/producer/paused", 404},
		{unix, "http://localhost/v1/producer/paused", 201}, {unix, "http://localhost/v1/producer/resume", 404},
	} {
		resp, err := c.client.Get(c.url)
		if err != nil {
			t.Error(err)
			continue
		}
		body, _ := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != c.status {
			t.Errorf("%s: %d %s", c.url, resp.StatusCode, body)
		}
	}
	for _, address := range []string{p2p, more} {
		conn, err := net.Dial("tcp", address)
		if err != nil {
			t.Errorf("no p2p at %s: %v", address, err)
			continue
		}
		conn.Close()
	}
	if err := r.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	for _, line := range r.cfg.Pipeline.Lines(1000) {
		if strings.Contains(line, peerPriv) {
			t.Errorf("the log has the key: %s", line)
		}
	}
}
