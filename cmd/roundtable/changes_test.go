package main

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cmd/roundtable/exit"
	"roundtable/fsm"
)

func raftWith(id, suffrage string) wire.RaftStatus {
	s := wire.RaftStatus{ID: "a", State: "leader", Peers: []wire.RaftPeer{{ID: "a", Suffrage: "voter"}}}
	if suffrage != "" {
		s.Peers = append(s.Peers, wire.RaftPeer{ID: id, Suffrage: suffrage})
	}
	return s
}

// TestChangeCommands: records the request and output of each command that changes the cluster.
func TestChangeCommands(t *testing.T) {
	noLeaks(t)
	timeOutByRequests(t)
	f := newFakeAPI(t)
	s := &transcript{t: t, server: f}
	d := exampleMembers()[2]
	d.ID, d.Priority, d.NoFailover = "d", 10, true
	f.answer("POST /cluster/members", http.StatusCreated, wire.Invited{ID: "d", Join: "rtj1_JOINSTRING", Expires: "2026-11-21T13:00:00.000Z"})
	f.on("GET /cluster/members/d", d)
	f.on("GET /cluster/raft", raftWith("d", "nonvoter"), raftWith("d", "voter"))
	f.on("DELETE /cluster/members/d", wire.Removed{Index: 80, ID: "d"})
	f.answer("DELETE /cluster/members/a", http.StatusConflict,
		`{"error":{"code":"member.holds","message":"the holder cannot be removed: \"a\"","hint":"hand over first"}}`)
	f.on("PATCH /cluster/members/d", wire.MemberSet{Index: 81, Member: d})
	s.run("members add d")
	s.run("members add d --ttl 1d --wait")
	s.run("members add d --ttl soon")
	s.run("members add d --output json")
	f.answer("POST /cluster/members", http.StatusCreated, wire.Invited{
		ID: "d", Join: "rtj1_JOINSTRING", Expires: "2026-11-21T13:00:00.000Z", Confirm: "roundtable members promote d",
	})
	s.run("members add d")
	s.run("members promote d --wait")
	f.on("GET /cluster/raft", raftWith("d", "voter"), raftWith("d", "nonvoter"))
	s.run("members demote d --wait")
	s.run("members set d --priority 10 --nofailover")
	s.run("members set d --nofailover=false")
	s.run("members set d")
	s.run("members remove d")
	f.on("GET /cluster/raft", raftWith("d", "voter"), raftWith("d", ""))
	s.run("members remove d --yes --wait")
	s.run("members remove a --yes")
	s.run("members promote d --wait --timeout 400ms")
	s.run("members promote d --timeout 0s")

	f.on("POST /cluster/maintenance", wire.MaintenanceSet{Index: 82, On: true}, wire.MaintenanceSet{Index: 83},
		wire.MaintenanceSet{Index: 84, On: true, Member: "d"}, wire.MaintenanceSet{Index: 85, Member: "d"})
	f.on("GET /cluster", wire.Overview{Cluster: "demo", Members: []wire.Member{{ID: "d", Maintenance: true}}})
	s.run("maintenance on")
	s.run("maintenance off")
	f.on("GET /cluster", wire.Overview{Cluster: "demo", Maintenance: true})
	s.run("maintenance on --member d")
	s.run("maintenance off --member d")
	s.run("maintenance perhaps")
	f.on("POST /cluster/leader/transfer", wire.LeaderMoved{Leader: "b", Term: 4})
	s.run("leader transfer")
	s.run("leader transfer --to b --output yaml")
	f.on("POST /cluster/leader/transfer", wire.LeaderMoved{Leader: "a", Term: 5, Note: "a holds the lease, so it moves on"})
	s.run("leader transfer --to a")

	config := wire.ClusterConfig{Cluster: "demo", ChainID: "abcd", Producers: []string{"alice", "bob"}, Slots: 6}
	f.on("GET /cluster/config", config)
	f.on("PATCH /cluster/config", wire.ConfigSet{Index: 86, Config: config})
	s.run("config get")
	s.run("config get slots")
	s.run("config get producers --output json")
	s.run("config get slotz")
	s.run("config set slots=6 producers=alice,bob")
	s.run("config set slots=many")
	s.run("config set fixed_lease=false")
	s.run("config set fixed_lease=perhaps")
	s.run("config set slots")
	s.run("config set maintenance=on")
	s.run("config set cluster=x")
	s.run("config set slots=6 slots=7")

	canceled := exampleOperation()
	canceled.Outcome = fsm.Canceled
	f.on("DELETE /cluster/operations/123", canceled)
	f.answer("DELETE /cluster/operations/124", http.StatusConflict,
		`{"error":{"code":"operation.late","message":"operation 124 is at \"stop\"","hint":"it ends anyway"}}`)
	s.run("operations cancel 123")
	s.run("operation cancel 124")

	stopping := exampleUpgrade()[2].(wire.Operation)
	stopping.Canceling, stopping.Message = true, "switch b (1 of 3); it stops after that, canceled"
	f.answer("DELETE /cluster/operations/70", http.StatusAccepted, stopping)
	s.run("operations cancel 70")
	stopping.Reason = "the holder, a, is not fit: its head is 9 slots behind"
	f.answer("DELETE /cluster/operations/70", http.StatusAccepted, stopping)
	s.run("operations cancel 70")

	f.answer("POST /cluster/restart", http.StatusAccepted, wire.Started{Operation: "130"})
	f.answer("POST /cluster/upgrade", http.StatusAccepted, wire.Started{Operation: "131"})
	f.answer("POST /cluster/rollout", http.StatusConflict,
		`{"error":{"code":"rollout.refused","message":"the rollout was refused: no member has a pending configuration change",`+
			`"hint":"change one first"}}`)
	s.run("restart --member d")
	s.run("restart d --limit 5m --queue 1h")
	s.run("restart --rolling --output json")
	s.run("restart")
	s.run("restart d --rolling")
	s.run("restart d --member e")
	s.run("restart d --limit soon")
	s.run("rollout")
	s.run("rollout --limit 5m --queue 30m")
	s.run("upgrade v1.2.3")
	s.run("upgrade v1.2.3 --yes")
	s.run("upgrade v1.2.3 --yes --at-block 412345678 --hard-fork --members a,b --limit 20m --queue 2d")
	s.run("upgrade v1.2.3 -y --row eosio//global//flag=a/b=c --undo all --snapshot --sha256 ab12")
	s.run("upgrade v1.2.3 -y --feature BLS_PRIMITIVES2")
	s.run("upgrade v1.2.3 -y --row eosio/global=1")
	s.run("upgrade")

	pending := config
	pending.Overlay, pending.Pending, pending.TakeOver, pending.Waiting = "max-clients = 9\n# two\n", true, true, []string{"a", "b"}
	file := writeFile(t, filepath.Join(t.TempDir(), "overlay.ini"), "max-clients = 9\r\n# two\r\n")
	f.on("PATCH /cluster/config", wire.ConfigSet{Index: 87, Config: pending})
	f.on("GET /cluster/config", pending)
	s.run("config set --overlay " + file)
	s.run("config set --take-over=false slots=6")
	s.run("config set --overlay /nowhere/overlay.ini")
	s.run("config set")
	s.run("config set take_over=true")
	s.run("config get")
	s.run("config get overlay")

	f.on("GET /cluster/tokens", []wire.Token{
		{ID: "k1", Name: "alice", Role: "admin", Created: "2026-11-20T12:00:00.000Z", Actor: "local:0"},
		{ID: "k2", Name: "ops", Role: "operate", Created: "2026-11-21T11:00:00.000Z", Expires: "2026-12-21T11:00:00.000Z", Actor: "token:alice"},
		{ID: "k3", Name: "ops", Role: "read", Created: "2026-10-21T11:00:00.000Z", Expires: "2026-11-21T11:00:00.000Z", Actor: "token:alice"},
	})
	f.answer("POST /cluster/tokens", http.StatusCreated,
		wire.NewToken{ID: "k4", Name: "bob", Role: "read", Token: secretToken, Expires: "2027-02-19T12:00:00.000Z"})
	f.on("DELETE /cluster/tokens/k1", wire.Removed{Index: 90, ID: "k1"})
	f.on("DELETE /cluster/tokens/k2", wire.Removed{Index: 91, ID: "k2"})
	s.run("token list")
	s.run("tokens list --output json")
	s.run("token create bob --role read --ttl 90d")
	s.run("token create bob --role king")
	s.run("token revoke alice --yes")
	s.run("token revoke k2 --yes")
	s.run("token revoke ops --yes")
	s.run("token revoke nobody --yes")
	s.run("token revoke alice")

	f.on("GET /version", wire.Version{Version: "v0.1.0", Go: "go1.26", EntryVersion: 2})
	s.run("version --output json")
	golden(t, "acts", goVersion.ReplaceAllString(strings.ReplaceAll(s.text.String(), file, "FILE"), "GOVERSION"))
	if strings.Count(s.text.String(), "S3cret") != 1 {
		t.Error("the token is printed after its creation")
	}
}

var goVersion = regexp.MustCompile(`go1\.\d+(\.\d+)?(-[^"]*)?`)

// TestSecretShownBefore: if one server responds with the secret and another with shown_before, the secret wins.
func TestSecretShownBefore(t *testing.T) {
	noLeaks(t)
	slow, quick := newFakeAPI(t), newFakeAPI(t)
	answered := make(chan struct{})
	slow.reply["POST /cluster/tokens"] = func() (int, any) {
		<-answered
		return http.StatusCreated, wire.NewToken{ID: "k4", Name: "bob", Role: "read", Token: secretToken}
	}
	quick.reply["POST /cluster/tokens"] = func() (int, any) {
		defer close(answered)
		return http.StatusConflict, `{"error":{"code":"shown_before","message":"this request was done before","hint":"make another one"}}`
	}
	code, out, errs := command("token", "create", "bob", "--role", "read", "--server", slow.URL+","+quick.URL)
	if code != exit.OK || out != secretToken+"\n" {
		t.Errorf("exit %d: %s%s", code, out, errs)
	}
}

func TestRemoveChecksTheNameBeforeAskingForYes(t *testing.T) {
	f := newFakeAPI(t)
	f.on("GET /cluster", wire.Overview{Cluster: "demo", Members: []wire.Member{{ID: "a"}}})
	const want = `"x" is not a member of demo`
	if code, _, got := command("members", "remove", "x", "--server", f.URL); code != 2 || !strings.Contains(got, want) {
		t.Errorf("got exit code %d and %q, want 2 and %q", code, got, want)
	}
}
