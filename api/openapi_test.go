package api

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/getkin/kin-openapi/openapi3filter"
	"github.com/getkin/kin-openapi/routers"
	"github.com/getkin/kin-openapi/routers/legacy"
	"github.com/google/go-cmp/cmp"

	"roundtable/api/wire"
	"roundtable/cluster"
	"roundtable/fsm"
	"roundtable/internal/security"
)

// document loads and validates openapi.yaml.
func document(t *testing.T) *openapi3.T {
	t.Helper()
	doc, err := openapi3.NewLoader().LoadFromData(openAPI)
	if err != nil {
		t.Fatal(err)
	}
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	return doc
}

var parameter = regexp.MustCompile(`:(\w+)`)

func TestOpenAPISchemasMatchTypes(t *testing.T) {
	doc := document(t)
	shapes := map[string]any{
		"ErrorBody": wire.ErrorBody{}, "Error": wire.Error{}, "Overview": wire.Overview{}, "Lease": wire.Lease{},
		"Candidate": wire.Candidate{}, "PastLease": wire.PastLease{},
		"Block": wire.Block{}, "Member": wire.Member{}, "Round": wire.Round{}, "Turn": wire.Turn{}, "Total": wire.Total{},
		"Alert": wire.Alert{}, "ProducerRound": wire.ProducerRound{}, "Window": wire.Window{}, "Operation": wire.Operation{},
		"TimelineEntry": wire.TimelineEntry{}, "Production": wire.Production{},

		"Step": wire.Step{}, "Event": wire.Event{}, "Gap": wire.Gap{}, "RaftStatus": cluster.RaftStatus{}, "RaftPeer": cluster.RaftPeer{},
		"Snapshot": cluster.Snapshot{}, "RaftAll": wire.RaftAll{}, "Version": wire.Version{},
		"HandoffRequest": wire.HandoffRequest{}, "Started": wire.Started{},
		"Home": wire.Home{}, "Part": wire.Part{}, "TableRow": wire.TableRow{}, "RestartRequest": wire.RestartRequest{},
		"UpgradeRequest": wire.UpgradeRequest{}, "RolloutRequest": wire.RolloutRequest{},
		"Finality": wire.Finality{}, "OtherNode": wire.OtherNode{},
		"ClusterVersion": wire.ClusterVersion{}, "MemberProgram": wire.MemberProgram{}, "Finalized": wire.Finalized{},
		"Signing": wire.Signing{}, "SigningKey": wire.SigningKey{}, "GateRefusal": wire.GateRefusal{}, "Rollout": wire.Rollout{},
		"YieldRequest": wire.YieldRequest{}, "YieldedTo": wire.YieldedTo{}, "Yielded": wire.Yielded{}, "Reserve": wire.Reserve{},
		"TakeoverRequest": wire.TakeoverRequest{}, "TakenOver": wire.TakenOver{}, "MaintenanceRequest": wire.MaintenanceRequest{},
		"MaintenanceSet": wire.MaintenanceSet{}, "TransferRequest": wire.TransferRequest{},
		"LeaderMoved": wire.LeaderMoved{}, "ClusterConfig": wire.ClusterConfig{}, "ConfigRequest": wire.ConfigPatch{}, "ConfigSet": wire.ConfigSet{},
		"MemberRequest": wire.MemberPatch{}, "MemberSet": wire.MemberSet{}, "Removed": wire.Removed{},
		"InviteRequest": wire.InviteRequest{}, "Invited": wire.Invited{},
		"Token": wire.Token{}, "TokenRequest": wire.TokenRequest{}, "NewToken": wire.NewToken{}, "JoinRequest": wire.JoinRequest{}, "Joined": wire.Joined{},
		"CertificateRequest": wire.CertificateRequest{}, "Certificate": wire.Certificate{}, "Backup": wire.Backup{},
		"BackupSet": wire.BackupSet{}, "BackupStanding": wire.BackupStanding{},
		"Hold": wire.Hold{}, "Record": wire.Record{}, "Overlay": wire.Overlay{}, "NodeState": wire.NodeState{},
		"Session": wire.Session{}, "SessionRequest": wire.SessionRequest{}, "Plan": wire.Plan{}, "PlanSet": wire.PlanSet{},
		"FinalizerReset": wire.FinalizerReset{}, "IsRunning": wire.IsRunning{}, "BackupRequest": wire.BackupRequest{},
		"MemberBackup":           wire.MemberBackup{},
		"ConfiguredPeers":        wire.ConfiguredPeers{},
		"PeerGroup":              wire.PeerGroup{},
		"NodeHistory":            wire.NodeHistory{},
		"SnapshotRestoreRequest": wire.SnapshotRestoreRequest{},
		"RestoreRequest":         wire.RestoreRequest{}, "VerifyRequest": wire.VerifyRequest{}, "SweepRequest": wire.SweepRequest{},
		"ScanRequest": wire.ScanRequest{}, "BackupPatchRequest": wire.BackupPatch{}, "PlanRequest": wire.PlanRequest{}, "PlanPatchRequest": wire.PlanPatch{},

		"LogPage": wire.LogPage{}, "LogLine": wire.LogLine{}, "SupportFile": wire.SupportFile{},

		"BlockLookup": wire.BlockLookup{}, "ChainBlock": wire.ChainBlock{}, "BlockGap": wire.BlockGap{},
		"JobList": wire.JobList{}, "RefusedJobFile": wire.RefusedJobFile{}, "Job": wire.Job{},
		"JobDefinition": wire.JobDefinition{}, "JobAction": wire.JobAction{}, "JobRange": wire.JobRange{},
		"UnconfinedMember": wire.UnconfinedMember{}, "JobCounts": wire.JobCounts{}, "JobFiring": wire.JobFiring{},
		"JobSpan": wire.JobSpan{}, "DroppedFirings": wire.DroppedFirings{},
		"JobAttempt": wire.JobAttempt{}, "JobResult": wire.JobResult{}, "JobRequest": wire.JobRequest{},
		"JobPatchRequest": wire.JobPatch{}, "JobSet": wire.JobSet{}, "RedoRequest": wire.RedoRequest{},
		"JobSigner": wire.JobSigner{}, "SettleRequest": wire.SettleRequest{},
		"JobRun": wire.JobRun{}, "JobItem": wire.JobItem{}, "JobLog": wire.JobLog{},
		"JobSummary": wire.JobSummary{}, "RemoteWorker": wire.RemoteWorker{}, "ClaimRequest": wire.ClaimRequest{},
		"ReportRequest": wire.ReportRequest{}, "Reported": wire.Reported{}, "Work": wire.Work{},
		"WorkEvent": wire.WorkEvent{}, "WorkItem": wire.WorkItem{},

		"SlotReport": wire.SlotReport{}, "ReportDay": wire.ReportDay{}, "Outage": wire.Outage{}, "Uncounted": wire.Uncounted{},

		"HostLoss": wire.HostLoss{}, "Risk": wire.Risk{},

		"Reader": wire.Reader{}, "ReaderSpool": wire.ReaderSpool{}, "BlockRange": wire.BlockRange{},
		"ReaderCounters": wire.ReaderCounters{}, "ReaderSummary": wire.ReaderSummary{},
	}
	for name, ref := range doc.Components.Schemas {
		shape, ok := shapes[name]
		if !ok {
			t.Errorf("schema %s has no Go type", name)
			continue
		}
		delete(shapes, name)
		var have, always []string
		for _, f := range reflect.VisibleFields(reflect.TypeOf(shape)) {
			field, option, _ := strings.Cut(f.Tag.Get("json"), ",")
			if field == "-" || field == "" {
				continue
			}
			have = append(have, field)
			if option == "" {
				always = append(always, field)
			}
		}
		var described []string
		for field := range ref.Value.Properties {
			described = append(described, field)
		}
		slices.Sort(have)
		slices.Sort(described)
		if d := cmp.Diff(have, described); d != "" {
			t.Errorf("schema %s: -type +schema\n%s", name, d)
		}
		required := slices.Sorted(slices.Values(ref.Value.Required))
		slices.Sort(always)
		if d := cmp.Diff(always, required); d != "" && !strings.HasSuffix(name, "Request") { // handlers check required request fields
			t.Errorf("schema %s, required: -type +schema\n%s", name, d)
		}
	}
	for name := range shapes {
		t.Errorf("%s has no schema", name)
	}
}

// contract validates requests and responses against openapi.yaml.
type contract struct {
	t         *testing.T
	router    routers.Router
	requested map[string]map[bool]bool // by operation: good and bad
}

func newContract(t *testing.T) *contract {
	doc := document(t)
	for _, ref := range doc.Components.Schemas { // a field that is not described is an error here, though not to a client
		no := false
		ref.Value.AdditionalProperties = openapi3.AdditionalProperties{Has: &no}
	}
	openapi3filter.RegisterBodyDecoder("text/html", openapi3filter.FileBodyDecoder)
	openapi3filter.RegisterBodyDecoder("text/markdown", openapi3filter.FileBodyDecoder)
	router, err := legacy.NewRouter(doc)
	if err != nil {
		t.Fatal(err)
	}
	return &contract{t, router, map[string]map[bool]bool{}}
}

// call sends a request, and validates the response and, unless an error is expected, the request.
func (c *contract) call(client *http.Client, base, method, path, body string, want int, headers ...string) string {
	c.t.Helper()
	req, err := http.NewRequest(method, base+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	if body == "" {
		req.Body, req.ContentLength = http.NoBody, 0
	} else {
		req.Header.Set("Content-Type", "application/json")
	}
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	local := req.Clone(c.t.Context())
	local.URL.Scheme, local.URL.Host, local.Host = "", "", ""
	route, params, err := c.router.FindRoute(local)
	if err != nil {
		c.t.Fatalf("%s %s: %v", method, path, err)
	}
	good := want < 400 || want == http.StatusServiceUnavailable && strings.HasPrefix(path, "/health/")
	name := route.Method + " " + route.Path
	if c.requested[name] == nil {
		c.requested[name] = map[bool]bool{}
	}
	c.requested[name][good] = true
	local.Body = io.NopCloser(strings.NewReader(body))
	input := &openapi3filter.RequestValidationInput{
		Request: local, PathParams: params, Route: route,
		Options: &openapi3filter.Options{AuthenticationFunc: openapi3filter.NoopAuthenticationFunc, IncludeResponseStatus: true},
	}
	if err := openapi3filter.ValidateRequest(c.t.Context(), input); good && err != nil {
		c.t.Errorf("%s %s: the request is not as described: %v", method, path, err)
	}
	resp, err := client.Do(req)
	if err != nil {
		c.t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != want {
		text, _ := io.ReadAll(resp.Body)
		c.t.Fatalf("%s %s: %s %s, want %d", method, path, resp.Status, text, want)
	}
	if resp.Header.Get("Content-Type") == "text/event-stream" { // it does not end
		return ""
	}
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		c.t.Fatal(err)
	}
	output := &openapi3filter.ResponseValidationInput{
		RequestValidationInput: input, Status: resp.StatusCode, Header: resp.Header, Body: io.NopCloser(bytes.NewReader(text)), Options: input.Options,
	}
	if err := openapi3filter.ValidateResponse(c.t.Context(), output); err != nil {
		c.t.Errorf("%s %s: the answer is not as described: %v", method, path, err)
	}
	return string(text)
}

// TestContract sends at least one valid and one invalid request to every route.
func TestContract(t *testing.T) {
	c := newContract(t)
	w := newWorld(t)
	w.handoff = func(context.Context, string, string, string) (uint64, error) {
		id := w.start(t)
		w.apply(t, fsm.FinishOperation{ID: id, Step: fsm.StepValidate, Outcome: fsm.Failed, Reason: "b has no peers"})
		return id, nil
	}
	s, tokens := authServer(t, w)
	s.cfg.CAs = func() []string { return []string{strings.Repeat("ab", 32)} }
	for id, m := range w.State.Members {
		m.API = "https://" + id + ":9080"
		w.apply(t, fsm.PutMember{Member: m})
	}
	srv := listen(t, s)
	as := func(role wire.Role) []string { return []string{"Authorization", "Bearer " + tokens[role]} }
	call := func(role wire.Role, method, path, body string, want int, headers ...string) string {
		t.Helper()
		s.limiters.forget()
		return c.call(srv.Client(), srv.URL, method, path, body, want, append(as(role), headers...)...)
	}
	running := fmt.Sprint(w.start(t))

	for _, path := range []string{
		"/cluster", "/cluster/raft", "/cluster/raft?all=true", "/cluster/members", "/cluster/members/a", "/cluster/members/w",
		"/cluster/lease", "/cluster/round", "/cluster/operations",
		"/cluster/operations/" + running, "/cluster/history", "/cluster/history?limit=3", "/cluster/history?incidents=true&limit=3",
		"/cluster/timeline", "/cluster/timeline?limit=3", "/cluster/report", "/cluster/report?from=2026-11-01&to=2026-11-30",
		"/cluster/events", "/cluster/events?since=0", "/cluster/config", "/metrics", "/version", "/openapi.yaml",
		"/health", "/health/live", "/health/ready", "/", "/page/troubleshooting.md", "/session",
	} {
		call(wire.Read, http.MethodGet, path, "", http.StatusOK)
	}
	call(wire.Read, http.MethodGet, "/health/standby", "", http.StatusServiceUnavailable)
	for _, path := range []string{"/debug/pprof/", "/debug/pprof/goroutine?debug=1", "/debug/pprof/heap", "/debug/pprof/cmdline"} {
		call(wire.Admin, http.MethodGet, path, "", http.StatusOK)
	}
	call(wire.Operate, http.MethodPost, "/cluster/maintenance", `{"on":true}`, http.StatusOK, "Idempotency-Key", "1")
	call(wire.Operate, http.MethodPost, "/cluster/yield", `{"reason":"back to the old host"}`, http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster", "", http.StatusOK)
	call(wire.Operate, http.MethodPost, "/cluster/takeover", `{}`, http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster/version", "", http.StatusOK)
	call(wire.Admin, http.MethodPost, "/cluster/version/finalize", "", http.StatusOK)
	call(wire.Operate, http.MethodDelete, "/cluster/operations/"+running, "", http.StatusOK)
	call(wire.Operate, http.MethodPost, "/cluster/handoff", `{"to":"b","when":"now"}`, http.StatusAccepted)
	for _, c := range []struct{ path, body string }{
		{"/cluster/restart", `{"rolling":true,"limit":"5m"}`},
		{"/cluster/upgrade", `{"tag":"v1.2.3","row":{"code":"eosio","scope":"eosio","table":"global","key":"","field":"flag","value":"1"},` +
			`"undo":"all","snapshot":true,"members":["b","c"],"queue":"1h"}`},
		{"/cluster/rollout", `{}`},
	} {
		call(wire.Operate, http.MethodPost, c.path, c.body, http.StatusAccepted)
		id := fmt.Sprint(w.State.Operations[len(w.State.Operations)-1].ID)
		call(wire.Read, http.MethodGet, "/cluster/operations/"+id, "", http.StatusOK)
		if c.path != "/cluster/restart" {
			call(wire.Operate, http.MethodDelete, "/cluster/operations/"+id, "", http.StatusOK)
			continue
		}
		w.apply(t, fsm.StartNextStep{ID: w.State.Index, Number: 1, Step: fsm.StepRestart, Members: []string{"b"}, Deadline: now.UnixMilli() + 60_000})
		call(wire.Operate, http.MethodDelete, "/cluster/operations/"+id, "", http.StatusAccepted)
		w.apply(t, fsm.ReportOperation{ID: w.State.Operations[len(w.State.Operations)-1].ID, Number: 2, Member: "b",
			Incarnation: strings.Repeat("b", 32), Ended: true})
		call(wire.Operate, http.MethodDelete, "/cluster/operations/"+id, "", http.StatusOK)
	}
	backupsContract(t, w, call)
	nodeManagerContract(t, w, s, call)
	call(wire.Operate, http.MethodPatch, "/cluster/members/b", `{"priority":3,"nofailover":true,"maintenance":true}`, http.StatusOK)
	call(wire.Admin, http.MethodPatch, "/cluster/members/c", `{"voter":false}`, http.StatusOK)
	call(wire.Admin, http.MethodPatch, "/cluster/config",
		`{"slots":5,"producers":["alice","bob"],"overlay":"max-clients = 9\n","take_over":true}`, http.StatusOK)
	call(wire.Admin, http.MethodGet, "/cluster/config/overlays", "", http.StatusOK)
	call(wire.Operate, http.MethodPost, "/cluster/leader/transfer", `{"to":"a"}`, http.StatusOK)
	call(wire.Admin, http.MethodPost, "/cluster/members", `{"id":"d","ttl":"2h"}`, http.StatusCreated)
	call(wire.Admin, http.MethodDelete, "/cluster/members/c", "", http.StatusOK)
	call(wire.Admin, http.MethodPost, "/cluster/tokens", `{"name":"prometheus","role":"read","ttl":"24h"}`, http.StatusCreated)
	call(wire.Admin, http.MethodGet, "/cluster/tokens", "", http.StatusOK)
	call(wire.Read, http.MethodPost, "/session", `{"token":"`+tokens[wire.Operate]+`"}`, http.StatusOK)
	call(wire.Read, http.MethodDelete, "/session", "", http.StatusOK)
	_, id, hash := security.NewToken()
	w.apply(t, fsm.PutToken{Token: fsm.Token{ID: id, Name: "x", Role: "read", Hash: hash}})
	call(wire.Admin, http.MethodDelete, "/cluster/tokens/"+id, "", http.StatusOK)
	call(wire.Read, http.MethodGet, "/cluster", "", http.StatusOK) // after all those changes
	call(wire.Read, http.MethodGet, "/cluster/operations", "", http.StatusOK)

	for _, bad := range []struct {
		role               wire.Role
		method, path, body string
		want               int
	}{
		{wire.Read, "GET", "/cluster?x=1", "", 400},
		{wire.Read, "GET", "/cluster/raft?all=perhaps", "", 400},
		{wire.Read, "GET", "/cluster/members?x=1", "", 400},
		{wire.Read, "GET", "/cluster/members/zz", "", 404},
		{wire.Read, "GET", "/cluster/lease?x=1", "", 400},
		{wire.Read, "GET", "/cluster/round?x=1", "", 400},
		{wire.Read, "GET", "/cluster/operations?x=1", "", 400},
		{wire.Read, "GET", "/cluster/operations/zz", "", 404},
		{wire.Read, "GET", "/cluster/history?limit=0", "", 400},
		{wire.Read, "GET", "/cluster/history?incidents=1", "", 400},
		{wire.Read, "GET", "/cluster/report?month=2026-13", "", 400},
		{wire.Read, "GET", "/cluster/timeline?limit=0", "", 400},
		{wire.Read, "GET", "/cluster/events?since=x", "", 400},
		{wire.Read, "GET", "/cluster/config?x=1", "", 400},
		{wire.Read, "GET", "/version?x=1", "", 400},
		{wire.Read, "GET", "/openapi.yaml?x=1", "", 400},
		{wire.Read, "GET", "/page/zz", "", 404},
		{wire.Read, "GET", "/session?x=1", "", 400},
		{wire.Read, "POST", "/session", `{"token":"x"}`, 401},
		{wire.Read, "DELETE", "/session?x=1", "", 400},
		{wire.None, "GET", "/metrics", "", 401},
		{wire.Read, "GET", "/debug/pprof/", "", 403},
		{wire.Admin, "GET", "/debug/pprof/zz", "", 404},
		{wire.Read, "POST", "/cluster/handoff", "{}", 403},
		{wire.Operate, "POST", "/cluster/handoff?wait=1s", "{}", 409},
		{wire.Operate, "POST", "/cluster/restart", "{}", 400},
		{wire.Operate, "POST", "/cluster/upgrade", "{}", 400},
		{wire.Operate, "POST", "/cluster/rollout", `{"limit":"soon"}`, 400},
		{wire.Operate, "POST", "/cluster/backup", "{}", 400},
		{wire.Read, "GET", "/cluster/backups?state=lost", "", 400},
		{wire.Read, "GET", "/cluster/backups/zz", "", 404},
		{wire.Operate, "POST", "/cluster/backups/zz/restore", `{"member":"b"}`, 404},
		{wire.Operate, "POST", "/cluster/backups/zz/verify", `{}`, 404},
		{wire.Operate, "POST", "/cluster/backups/sweep", `{"unknown":true}`, 403},
		{wire.Operate, "POST", "/cluster/backups/scan", `{"member":"zz"}`, 404},
		{wire.Operate, "PATCH", "/cluster/backups/zz", `{"pinned":true}`, 404},
		{wire.Operate, "DELETE", "/cluster/backups/zz", "", 403},
		{wire.Read, "GET", "/v1/list_backups?x=1", "", 400},
		{wire.Read, "GET", "/v1/ping?x=1", "", 400},
		{wire.Read, "GET", "/v1/is_running?x=1", "", 400},
		{wire.Read, "GET", "/v1/server_id?x=1", "", 400},
		{wire.Read, "GET", "/v1/start_command?x=1", "", 400},
		{wire.Operate, "POST", "/v1/maintenance?sync=perhaps", "", 400},
		{wire.Operate, "POST", "/v1/resume?debug-firehose-logs=true", "", 400},
		{wire.Read, "POST", "/v1/reload", "", 403},
		{wire.Read, "POST", "/v1/safely_reload", "", 403},
		{wire.Operate, "POST", "/v1/safely_pause_production?x=1", "", 400},
		{wire.Read, "POST", "/v1/safely_resume_production", "", 403},
		{wire.Operate, "POST", "/v1/backup?sync=perhaps", "", 400},
		{wire.Read, "POST", "/v1/snapshot", "", 403},
		{wire.Admin, "POST", "/cluster/members/a/restore", `{"snapshot":"relative.bin"}`, 400},
		{wire.Admin, "POST", "/cluster/members/a/restore", `{"snapshot":"http://example.invalid/s.bin"}`, 400},
		{wire.Admin, "POST", "/cluster/members/b/restore", `{"snapshot":"/s.bin"}`, 409},
		{wire.Admin, "POST", "/v1/finalizer/reset", "", 403},
		{wire.Operate, "POST", "/v1/restore?backupName=zz", "", 404},
		{wire.Operate, "POST", "/v1/snapshot_restore?snapshotName=zz", "", 404},
		{wire.Read, "GET", "/cluster/plans?x=1", "", 400},
		{wire.Read, "GET", "/cluster/plans/zz", "", 404},
		{wire.Operate, "POST", "/cluster/plans", "{}", 400},
		{wire.Operate, "PATCH", "/cluster/plans/zz", `{"disabled":true}`, 404},
		{wire.Operate, "DELETE", "/cluster/plans/zz", "", 404},
		{wire.Operate, "POST", "/cluster/plans/zz/run", "", 404},
		{wire.Operate, "POST", "/cluster/maintenance", "{}", 400},
		{wire.Operate, "POST", "/cluster/takeover", `{"force":true}`, 400},
		{wire.Operate, "POST", "/cluster/yield", `{"to":"old"}`, 400},
		{wire.Operate, "POST", "/cluster/leader/transfer", `{"to":"zz"}`, 404},
		{wire.Operate, "DELETE", "/cluster/operations/1", "", 404},
		{wire.Operate, "DELETE", "/cluster/operations/" + running, "", 409},
		{wire.Operate, "PATCH", "/cluster/members/b", `{"voter":true}`, 403},
		{wire.Operate, "PATCH", "/cluster/members/zz", `{"priority":1}`, 404},
		{wire.Admin, "POST", "/cluster/members", `{"id":"a"}`, 409},
		{wire.Admin, "DELETE", "/cluster/members/a", "", 409},
		{wire.Admin, "PATCH", "/cluster/config", `{"slots":99}`, 409},
		{wire.Admin, "PATCH", "/cluster/config", `{"overlay":"","overlay_revision":1}`, 409},
		{wire.Operate, "GET", "/cluster/config/overlays", "", 403},
		{wire.Operate, "POST", "/cluster/members/b/stop", "", 409},
		{wire.Operate, "POST", "/cluster/members/zz/start", "", 404},
		{wire.Operate, "GET", "/cluster/tokens", "", 403},
		{wire.Read, "GET", "/cluster/version?all=true", "", 400},
		{wire.Operate, "POST", "/cluster/version/finalize", "", 403},
		{wire.Admin, "POST", "/cluster/tokens", `{"name":"x","role":"king"}`, 400},
		{wire.Admin, "DELETE", "/cluster/tokens/zz", "", 404},
		{wire.None, "POST", "/cluster/join", `{"id":"d","invite":"x","csr":"x"}`, 409},
		{wire.Admin, "POST", "/cluster/certificate", `{"csr":"x"}`, 403},
	} {
		call(bad.role, bad.method, bad.path, bad.body, bad.want)
	}
	c.call(srv.Client(), srv.URL, http.MethodGet, "/health/happy", "", http.StatusNotFound)

	// Other tests send valid requests to these, with a real CA or on the host.
	elsewhere := map[string]bool{
		"POST /cluster/join": true, "POST /cluster/certificate": true, "POST /v1/finalizer/reset": true,
		"POST /cluster/members/{id}/restore": true, "POST /cluster/members/{id}/stop": true,
		"POST /cluster/members/{id}/start": true,
	}
	takesAll := map[string]bool{"GET /": true, "GET /health": true, "GET /healthz": true, "GET /v1/healthz": true}
	for _, rt := range s.routes {
		name := rt.Method + " " + parameter.ReplaceAllString(rt.Path, "{$1}")
		if requested := c.requested[name]; !requested[false] && !takesAll[name] || !requested[true] && !elsewhere[name] {
			t.Errorf("%s: valid request sent: %v, invalid: %v", name, requested[true], requested[false])
		}
	}
}
