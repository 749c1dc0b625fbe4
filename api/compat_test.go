package api_test

import (
	"context"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api"
	"roundtable/chain"
	"roundtable/cluster"
	"roundtable/cluster/control"
	"roundtable/fsm"
	"roundtable/test/poll"
)

// TestNewWithoutOperations calls New like a program that predates Config.Operations.
func TestNewWithoutOperations(t *testing.T) {
	incarnation := strings.Repeat("a", 32)
	manager := control.NewManager(control.Config{Record: fsm.Member{ID: "a", Incarnation: incarnation}})
	group, err := cluster.Open(t.Context(), cluster.Config{
		ID: "a", Incarnation: incarnation, Dir: t.TempDir(), Name: "demo", Found: true,
		RaftBind: "127.0.0.1:0", GossipBind: "127.0.0.1:0",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = group.Close(context.Background()) }()
	manager.SetCluster(group)
	s, err := api.New(api.Config{Self: "a", Cluster: group, Control: manager, Sandbox: true})
	if err != nil {
		t.Fatal(err)
	}

	poll.True(t, time.Minute, "the only member leads", group.IsLeader)
	slot := chain.SlotAt(time.Now().UnixMilli())
	var handoff uint64
	for _, c := range []fsm.Command{
		fsm.SetCluster{Cluster: fsm.Cluster{Name: "demo", Producers: []string{"alice"}, Slots: 4}},
		fsm.PutMember{Member: fsm.Member{ID: "a", Incarnation: incarnation, EntryVersion: fsm.EntryVersion}},
		fsm.PutMember{Member: fsm.Member{ID: "b", Incarnation: strings.Repeat("b", 32), EntryVersion: fsm.EntryVersion}},
		fsm.Grant{Epoch: 1, Holder: "a", Incarnation: incarnation, First: slot, Last: slot + 3},
		fsm.StartOperation{
			Name: fsm.KindHandoff, Handoff: &fsm.Handoff{To: "b", When: "now"}, Deadline: time.Now().Add(time.Minute).UnixMilli(),
		},
	} {
		if handoff, err = group.Propose(t.Context(), c, ""); err != nil {
			t.Fatalf("%s: %v", c.Kind(), err)
		}
	}
	for _, tc := range []struct {
		method, path, body string
		status             int
		want               string
	}{
		{"GET", "/cluster", "", 200, `"kind":"handoff"`},
		{"GET", "/cluster/backups", "", 200, "[]"},
		{"GET", "/metrics", "", 200, "roundtable_lease_epoch 1"},
		{"DELETE", "/cluster/operations/" + strconv.FormatUint(handoff, 10), "", 200, `"outcome":"canceled"`},
		{"POST", "/cluster/maintenance", `{"on":true}`, 200, `"on":true`},
		{"POST", "/cluster/restart", `{"rolling":true}`, 501, "api.Config.Operations"},
		{"POST", "/cluster/backup", `{"kind":"data"}`, 501, "api.Config.Operations"},
	} {
		got := httptest.NewRecorder()
		s.ServeHTTP(got, httptest.NewRequest(tc.method, "http://localhost"+tc.path, strings.NewReader(tc.body)))
		if got.Code != tc.status || !strings.Contains(got.Body.String(), tc.want) {
			t.Errorf("%s %s: %d %.300s", tc.method, tc.path, got.Code, got.Body)
		}
	}
}
