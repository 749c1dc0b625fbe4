package api

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

// setOverlay returns the result of a request for a new overlay, or its refusal.
func setOverlay(t *testing.T, srv *httptest.Server, lines, query string) (wire.ConfigSet, *wire.Error) {
	t.Helper()
	body, _ := json.Marshal(wire.ConfigPatch{Overlay: &lines})
	var answer struct {
		wire.ConfigSet
		Error *wire.Error `json:"error"`
	}
	call(t, srv, http.MethodPatch, "/cluster/config"+query, string(body), &answer)
	return answer.ConfigSet, answer.Error
}

func TestASecondOverlayDropsNothingUnconfirmed(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	const first = "chain-state-db-size-mb = 512\n"
	const peer = "p2p-peer-address = 127.0.0.1:9877\n"
	w.apply(t, fsm.PatchCluster{Overlay: new(first)})

	_, refusal := setOverlay(t, srv, peer, "")
	const want = "drop    chain-state-db-size-mb = 512\nadd     p2p-peer-address = 127.0.0.1:9877"
	if refusal == nil || refusal.Code != wire.CodeDropsSettings || !strings.HasSuffix(refusal.Message, want) {
		t.Fatalf("got %+v, want a refusal with %q", refusal, want)
	}
	if state, _ := w.View(); state.Cluster.Overlay != first {
		t.Fatalf("the refused request stored %q", state.Cluster.Overlay)
	}

	set, err := setOverlay(t, srv, "chain-state-db-size-mb = 1024\ndb-password = swordfish\n", "")
	if want := "change  chain-state-db-size-mb = 512 -> 1024\nadd     db-password = ***"; err != nil || set.Difference != want {
		t.Fatalf("got %q, %v; want %q", set.Difference, err, want)
	}

	_, again := setOverlay(t, srv, peer, "?confirm="+refusal.Confirm)
	if again == nil {
		t.Fatal("a confirmation dropped lines that were set after it")
	}
	set, err = setOverlay(t, srv, peer, "?confirm="+again.Confirm)
	if err != nil || set.Config.Overlay != peer {
		t.Errorf("got %q, %v; want the confirmed overlay", set.Config.Overlay, err)
	}
}

func TestAnOverlayIsComparedWithTheNewestOne(t *testing.T) {
	w := newWorld(t)
	elsewhere := func() { w.apply(t, fsm.PatchCluster{Overlay: new("max-clients = 9\n")}) }
	srv := listen(t, w.server(t, func(c *Config) { c.Cluster = lagging{w, elsewhere} }))
	if _, err := setOverlay(t, srv, "net-threads = 2\n", ""); err == nil || err.Code != wire.CodeDropsSettings {
		t.Errorf("got %v, want a refusal for the line that another member has stored", err)
	}

	state, _ := w.View()
	stale := fsm.PatchCluster{Overlay: new(""), ReplacesOverlay: new(state.Cluster.OverlayRevision - 1)}
	next, result := state.Apply(fsm.Entry{Index: state.Index + 1, By: "a", Command: stale})
	if !errors.Is(result.Err, fsm.ErrConfig) || next.Cluster.Overlay != state.Cluster.Overlay {
		t.Errorf("got %v and %q, want a patch for an earlier overlay refused", result.Err, next.Cluster.Overlay)
	}
}

// memberAPIs answers the requests to other members, by host. The rest are down.
type memberAPIs map[string]http.Handler

func (m memberAPIs) RoundTrip(r *http.Request) (*http.Response, error) {
	handler, up := m[r.URL.Hostname()]
	if !up {
		return nil, errors.New("connection refused")
	}
	recorder := httptest.NewRecorder()
	handler.ServeHTTP(recorder, r)
	return recorder.Result(), nil
}

func TestAnOverlayLiftsNoBlacklistOfAnyMember(t *testing.T) {
	withLists := func(lines ...string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_ = json.NewEncoder(w).Encode(wire.ClusterConfig{TemplateLists: lines})
		})
	}
	const all = "actor-blacklist = frozena\nactor-blacklist = frozenb\n"
	for name, c := range map[string]struct {
		memberC       http.Handler
		overlay, want string
	}{
		"own entry":                 {withLists([]string{}...), "actor-blacklist = frozenb", "frozena (in the nodeos.ini of a, b)"},
		"another's entry":           {withLists("actor-blacklist = frozenc"), all, "frozenc (in the nodeos.ini of c)"},
		"a member has not reported": {withLists(), all, "any actor-blacklist in the nodeos.ini of c"},
		"a member is down":          {nil, all, "any actor-blacklist in the nodeos.ini of c"},
		"all entries":               {withLists("key-blacklist = EOS1"), all, ""},
		"no list":                   {nil, "max-clients = 9\np2p-peer-address = x:1", ""},
	} {
		others := memberAPIs{"b": withLists("actor-blacklist = frozena", "actor-blacklist = frozenb")}
		if c.memberC != nil {
			others["c"] = c.memberC
		}
		srv := listen(t, newWorld(t).server(t, func(cfg *Config) {
			cfg.Client = &http.Client{Transport: others}
			cfg.Local = func() Local { return Local{TemplateLists: []string{"actor-blacklist = frozena"}} }
		}))
		_, err := setOverlay(t, srv, c.overlay, "")
		if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(err.Message, c.want)) {
			t.Errorf("%s: got %v, want a refusal only for %q", name, err, c.want)
		}
		if _, err := setOverlay(t, srv, c.overlay, "?confirm="+wire.ConfirmAny); err != nil {
			t.Errorf("%s: confirmed: %v", name, err)
		}
	}
}

func TestOnlyAnAdminSeesTheSecretsOfTheOverlay(t *testing.T) {
	w := newWorld(t)
	s, tokens := authServer(t, w)
	const overlay = "max-clients = 9 # as root: swordfish\nkafka-sasl-password = swordfish\ndb-url = pg://bob:swordfish@db\n"
	const public = "max-clients = 9\nkafka-sasl-password = ***\ndb-url = ***\n"
	w.apply(t, fsm.PatchCluster{Overlay: new(overlay)})
	srv := listen(t, s)
	for role, want := range map[wire.Role]string{wire.Read: public, wire.Operate: public, wire.Admin: overlay} {
		var c wire.ClusterConfig
		call(t, srv, http.MethodGet, "/cluster/config", "", &c, "Authorization", "Bearer "+tokens[role])
		if c.Overlay != want {
			t.Errorf("%s: got %q, want %q", role, c.Overlay, want)
		}
	}
	if err := s.checkOverlay(public); err == nil {
		t.Error("an overlay with hidden values may replace the real ones")
	}
}

func TestAPlanThatIsAddedAgainDropsNothingUnconfirmed(t *testing.T) {
	w := newWorld(t)
	srv := listen(t, w.server(t))
	add := func(query, fields string) (wire.PlanSet, *wire.Error) {
		var answer struct {
			wire.PlanSet
			Error *wire.Error `json:"error"`
		}
		call(t, srv, http.MethodPost, "/cluster/plans"+query, `{"id":"nightly",`+fields+`}`, &answer)
		return answer.PlanSet, answer.Error
	}
	if _, err := add("", `"kind":"snapshot","every":"6h","keep":"90d","repository":"offsite"`); err != nil {
		t.Fatal(err)
	}
	set, err := add("", `"kind":"snapshot","cron":"0 3 * * *","keep":"90d"`)
	if err != nil || set.Plan.Repository != "offsite" || set.Difference != "change  schedule = every 6h -> cron 0 3 * * *" {
		t.Fatalf("got %+v, %v; want only a new schedule", set, err)
	}
	const bare = `"kind":"data","every":"1d"`
	_, err = add("", bare)
	if err == nil || !strings.Contains(err.Message, "drop    kind = snapshot\ndrop    keep = ") {
		t.Fatalf("got %v, want a refusal that names kind and keep", err)
	}
	if state, _ := w.View(); state.Plans["nightly"].Task.Keep == 0 {
		t.Error("the refused request was stored")
	}
	if set, err := add("?confirm="+err.Confirm, bare); err != nil || set.Plan.Keep != "" {
		t.Errorf("got %+v, %v; want the confirmed plan", set.Plan, err)
	}
}
