package local

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"roundtable/cluster/health"
	"roundtable/config"
	"roundtable/node"
	"roundtable/node/nodeapi"
)

func TestWhichKeysGiveAValidBlock(t *testing.T) {
	first := newKey(t).Public()
	a, b := first.String(), newKey(t).Public().String()
	onlyA, both := []string{a}, []string{a, b}
	for _, c := range []struct {
		name           string
		held, provided []string
		chain          nodeapi.Producer
		want           string
	}{
		{"the key", onlyA, onlyA, nodeapi.Producer{Keys: onlyA}, ""},
		{"in its other form", onlyA, onlyA, nodeapi.Producer{Keys: []string{first.Modern()}}, ""},
		{"of an unknown kind", onlyA, onlyA, nodeapi.Producer{Keys: []string{"PUB_R1_x"}}, ""},
		{"another key", onlyA, onlyA, nodeapi.Producer{Keys: []string{b}}, "holds no key"},
		{"one of two", onlyA, onlyA, nodeapi.Producer{Threshold: 1, Keys: both}, ""},
		{"two of two", onlyA, onlyA, nodeapi.Producer{Threshold: 2, Keys: both}, "too few"},
		{"the heavier of two", onlyA, onlyA, nodeapi.Producer{Threshold: 2, Keys: both, Weights: []uint32{2, 1}}, ""},
		{"not known to nodeos", both, onlyA, nodeapi.Producer{Keys: []string{b}}, "needs a restart"},
		{"known only to nodeos", onlyA, both, nodeapi.Producer{Threshold: 1, Keys: both}, "has lost the key " + b},
	} {
		got := keySet{held: c.held, provided: c.provided}.cannotSignReason(c.chain)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}

func TestWhichKeysTheChainNeeds(t *testing.T) {
	var active, pending, proposed, registered, others string
	for _, key := range []*string{&active, &pending, &proposed, &registered, &others} {
		*key = newKey(t).Public().String()
	}
	schedule := func(key string) string {
		return fmt.Sprintf(`{"producers":[{"producer_name":"bp","block_signing_key":%q},
			{"producer_name":"other","block_signing_key":%q}]}`, key, others)
	}
	rows := make(chan string, 1)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "get_producer_schedule") {
			_, _ = fmt.Fprintf(w, `{"active":%s,"pending":%s,"proposed":%s}`, schedule(active), schedule(pending), schedule(proposed))
		} else if row := <-rows; strings.HasSuffix(row, "_exception") {
			http.Error(w, fmt.Sprintf(`{"code":500,"error":{"name":%q}}`, row), http.StatusInternalServerError)
		} else {
			_, _ = fmt.Fprintf(w, `{"rows":[%s]}`, row)
		}
	}))
	defer api.Close()
	client, err := nodeapi.New(nodeapi.Config{Addr: api.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	now := time.Now()
	n := &Node{cfg: config.Default(), Client: client, Monitor: node.NewMonitor(node.MonitorConfig{}),
		now: func() time.Time { return now }, log: slog.New(slog.DiscardHandler)}
	n.cfg.Node.Producers = []string{"bp"}
	read := func(row string, before chainKeys) (chainKeys, error) {
		rows <- row
		return n.readChainKeys(t.Context(), before)
	}

	if c := n.queryChainKeys(t.Context(), chainKeys{}); c.known || !c.mustKeep(others, now) {
		t.Errorf("a node that is down gives %+v", c)
	}
	if c, err := read("timeout_exception", chainKeys{}); err == nil || !c.mustKeep(others, now) {
		t.Errorf("a failed request gives %+v, %v", c, err)
	}
	plain := fmt.Sprintf(`{"owner":"bp","is_active":1,"producer_key":%q}`, registered)
	for row, want := range map[string]health.KeyStages{
		plain: health.StageRegistered,
		fmt.Sprintf(`{"owner":"bp","is_active":1,"producer_key":"EOS1111111111111111111111111111111114T1Anm","producer_authority":
			["block_signing_authority_v0",{"threshold":1,"keys":[{"key":%q,"weight":1}]}]}`, registered): health.StageRegistered,
		strings.Replace(plain, `"is_active":1`, `"is_active":0`, 1): 0,
		"":                               0,
		"contract_table_query_exception": 0,
	} {
		c, err := read(row, chainKeys{})
		if err != nil {
			t.Fatal(err)
		}
		for key, stages := range map[string]health.KeyStages{
			active: health.StageActive, pending: health.StagePending, proposed: health.StageProposed, registered: want, others: 0,
		} {
			if c.stages(key) != stages || c.mustKeep(key, now) != (stages != 0) {
				t.Errorf("%s: %s is %q, want %q", row, key, c.stages(key).Names(), stages.Names())
			}
		}
	}

	before, _ := read(plain, chainKeys{})
	after, _ := read("", before)
	if !after.mustKeep(registered, now.Add(12*time.Second)) || after.mustKeep(registered, now.Add(time.Minute)) {
		t.Error("a key that was registered is needed for one more round, and no longer")
	}
	r := keySet{held: []string{active, pending}, provided: []string{active}}.describe(before, nil)
	if want := health.StagePending | health.StageProposed | health.StageRegistered; r.Unmet != want || len(r.Keys) != 4 ||
		r.Keys[0].State != health.KeyReady || r.Keys[1].State != health.KeyLoaded || r.Keys[2].State != health.KeyMissing {
		t.Errorf("report: %+v", r)
	}
}

func TestAReportHasTheNewestOfManyKeys(t *testing.T) {
	var held []string
	for range 20 {
		held = append(held, newKey(t).Public().String())
	}
	r := keySet{held: held}.describe(chainKeys{}, held[15:17])
	if len(r.Keys) != maxReportedKeys || !r.More || r.Keys[0].Public != held[16] {
		t.Errorf("report: %+v", r)
	}
}
