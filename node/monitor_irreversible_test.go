package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/node/nodeapi"
)

func TestAnIrreversibleNodeIsMeasuredByItsNewestBlock(t *testing.T) {
	const final, inInfo, newest = 1000, 1330, 1337 // get_info is renewed only when finality advances
	now := time.Now()
	timeOf := func(num uint32) string {
		slot := chain.SlotAt(now.UnixMilli()) - chain.Slot(newest-num)
		return time.UnixMilli(slot.UnixMilli()).UTC().Format("2006-01-02T15:04:05.000")
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var asked struct {
			Num uint32 `json:"block_num"`
		}
		switch {
		case json.NewDecoder(r.Body).Decode(&asked) != nil || asked.Num == 0:
			fmt.Fprintf(w, `{"head_block_num":%d,"last_irreversible_block_num":%[1]d,"head_block_time":%q,`+
				`"fork_db_head_block_num":%d}`, final, timeOf(final), inInfo)
		case asked.Num <= newest:
			fmt.Fprintf(w, `{"block_num":%d,"timestamp":%q}`, asked.Num, timeOf(asked.Num))
		default:
			http.Error(w, `{"error":{"code":3100002,"name":"unknown_block_exception"}}`, http.StatusBadRequest)
		}
	}))
	defer server.Close()
	client, err := nodeapi.New(nodeapi.Config{Addr: server.Listener.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	m := NewMonitor(MonitorConfig{Client: client, Now: func() time.Time { return now }})
	m.pollHead(t.Context())
	if v, _ := m.View(); v.Head.Num != newest || v.Lag(now) > time.Second || !v.Healthy {
		t.Errorf("got block %d, %s old, and the problem %q; want block %d and none", v.Head.Num, v.Lag(now), v.Reason, newest)
	}
}
