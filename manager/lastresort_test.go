package manager

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/config"
)

func TestAWitnessWatchesTheChainButLooksUpNoBlocks(t *testing.T) {
	asked := make(chan struct{})
	tell := sync.OnceFunc(func() { close(asked) })
	outside := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { tell() }))
	defer outside.Close()
	c := witnessConfig(t)
	c.LastResort = config.LastResort{
		MissedRounds: 2, APIs: []string{outside.URL}, ChainID: strings.Repeat("ab", 32), Permission: "bp@unreg",
	}
	if err := PermitFounding(c.Manager.Home); err != nil {
		t.Fatal(err)
	}
	startManager(t, c)
	select {
	case <-asked:
	case <-time.After(time.Minute):
		t.Fatal("the outside API was not asked")
	}
	expectLine(t, c, http.MethodGet, "/cluster/events", `"code":"last_resort_unready"`)
	expectLine(t, c, http.MethodGet, "/cluster/blocks?num=1", `"code":"block.unavailable"`)
}
