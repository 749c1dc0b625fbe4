package jobs

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"

	"roundtable/manager/announce"
	"roundtable/test/kit"
)

func TestThePagerDutyExample(t *testing.T) {
	kit.FindTool(t, "jq", "jq")
	kit.FindTool(t, "curl", "curl")
	type request struct {
		Action  string `json:"event_action"`
		Key     string `json:"dedup_key"`
		Payload struct{ Summary, Source, Severity string }
	}
	received := make(chan request, 8)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var got request
		if err := json.NewDecoder(r.Body).Decode(&got); err != nil || got.Payload.Severity == "" {
			w.WriteHeader(http.StatusBadRequest)
		}
		received <- got
	}))
	defer server.Close()
	before, after, found := strings.Cut(kit.ReadFile(t, "../../docs/examples/pagerduty.sh"), "https://events.pagerduty.com")
	if !found {
		t.Fatal("the script has no URL to replace")
	}
	page := func(events ...announce.Event) error {
		input, err := json.Marshal(announce.Message{Cluster: "eos", Events: events})
		if err != nil {
			return err
		}
		script := exec.CommandContext(t.Context(), "sh", "-c", before+server.URL+after)
		script.Stdin, script.Env = strings.NewReader(string(input)), append(script.Environ(), "no_proxy=*")
		return script.Run()
	}
	begins := announce.Event{State: "begins", Code: "no_holder", Severity: "critical", Text: "a \"$(quote)\"\n"}
	warning, ended := begins, begins
	warning.Severity, ended.State = "warning", "ended"
	allClear := announce.Event{State: "happened", Code: "producing", Severity: "info", Once: true}
	if err := page(warning, begins, ended, allClear); err != nil || len(received) != 5 {
		t.Fatalf("got %d requests and error %v, want 5 and none", len(received), err)
	}
	first, eased, second := <-received, <-received, <-received
	if eased.Action != "resolve" || eased.Key != second.Key {
		t.Errorf("got %+v, want the warning to resolve the incident %s", eased, second.Key)
	}
	if first.Action != "trigger" || second.Action != "trigger" || first.Key == second.Key ||
		first.Payload.Summary != "eos: "+begins.Text {
		t.Errorf("got %+v and %+v, want an incident for the warning and a new one for the critical alert", first, second)
	}
	for _, opened := range []request{first, second} {
		if got := <-received; got.Action != "resolve" || got.Key != opened.Key {
			t.Errorf("got %+v, want the incident %s resolved", got, opened.Key)
		}
	}
	if err := page(announce.Event{}, begins); err == nil {
		t.Error("got success after a refused event, want a failure, so that the message is retried")
	}
}
