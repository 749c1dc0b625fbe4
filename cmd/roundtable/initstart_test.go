package main

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/chain"
	"roundtable/cmd/roundtable/term"
	"roundtable/node/local"
)

func TestANewMemberIsReadyOnlyWithARecentBlock(t *testing.T) {
	now := time.Now()
	for age, want := range map[time.Duration]bool{time.Second: true, time.Hour: false} {
		self := wire.Member{ID: "m1", Node: "running", Fit: true, Suffrage: "voter"}
		self.Head.Num, self.Head.Slot = 12, chain.SlotAt(now.Add(-age).UnixMilli())
		o := wire.Overview{At: wire.FormatMillis(now.UnixMilli()), Member: "m1", Members: []wire.Member{self}}
		if got, _ := local.StartStageOf(o); (got == local.Synced) != want {
			t.Errorf("with a head that is %v old: got stage %d, want ready = %v", age, got, want)
		}
	}
}

func TestStopForCorrection(t *testing.T) {
	withMembers := func(n int) http.HandlerFunc {
		o := exampleOverview()
		o.Members = o.Members[:n]
		for i := range o.Members {
			o.Members[i].Alive, o.Members[i].Suffrage = true, "voter"
		}
		return func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(o) }
	}
	for name, tc := range map[string]struct {
		api     http.HandlerFunc // nil if no manager runs
		refusal string
	}{
		"not running":  {},
		"one of three": {api: withMembers(3)},
		"one of two":   {withMembers(2), "no majority without this member"},
		"no answer":    {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, "it is unknown"},
	} {
		t.Run(name, func(t *testing.T) {
			home := t.TempDir()
			if tc.api != nil {
				listener, err := net.Listen("unix", filepath.Join(home, "api.sock"))
				must(t, err)
				server := &httptest.Server{Listener: listener, Config: &http.Server{Handler: tc.api}}
				server.Start()
				defer server.Close()
			}
			quiet := &term.Printer{Writer: io.Discard}
			con := &console{machine: machine{now: time.Now, stdout: io.Discard}, out: quiet, err: quiet}
			stopped := false
			err := stopForCorrection(t.Context(), con, home, func() error { stopped = true; return nil })
			if (err != nil) != (tc.refusal != "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
				t.Errorf("got %v, want the refusal %q", err, tc.refusal)
			}
			if want := tc.refusal == ""; stopped != want {
				t.Errorf("stopped: got %v, want %v", stopped, want)
			}
		})
	}
}

func TestTheSuggestedMemberIDIsUnused(t *testing.T) {
	for members, want := range map[string]string{"m1": "m2", "m2": "m3", "m1 m3": "m4", "east west": "m3"} {
		var o wire.Overview
		for id := range strings.FieldsSeq(members) {
			o.Members = append(o.Members, wire.Member{ID: id})
		}
		var out strings.Builder
		printNextStep(&console{machine: machine{stdout: &out}}, t.TempDir(), o)
		if !strings.Contains(out.String(), "members add "+want) {
			t.Errorf("with the members %s: got %q, want the advice to add %s", members, out.String(), want)
		}
	}
}

func TestAnotherMembersAnswerDoesNotMakeANewMemberReady(t *testing.T) {
	peer := newFakeAPI(t)
	peer.on("GET /cluster", wire.Overview{
		Member: "m2", Members: []wire.Member{{ID: "m2", Role: wire.RoleWitness, Suffrage: "voter", Alive: true}},
	})
	home := homeWithPeer(t, peer)
	writeFile(t, filepath.Join(home, "config.toml"), "[manager]\nid = \"m1\"\nwitness = true\n")
	now := testNow
	advance := func() time.Time {
		now = now.Add(syncTimeout)
		return now
	}
	quiet := &term.Printer{Writer: io.Discard, Now: time.Now}
	o, err := awaitReady(t.Context(), &console{machine: machine{now: advance}, out: quiet, err: quiet}, home)
	if err == nil || !strings.Contains(err.Error(), "api.sock") {
		t.Errorf("got %v and the status of %q, want an error about the stopped manager's socket", err, o.Member)
	}
}

func TestTheMajorityDoesNotNeedADemotedMember(t *testing.T) {
	for demoted, want := range map[bool]bool{true: false, false: true} { // a new member is about to get its vote
		o := wire.Overview{Member: "m2", Members: []wire.Member{
			{ID: "m1", Node: "running", Suffrage: "voter", Alive: true},
			{ID: "m2", Node: "running", Suffrage: "nonvoter", Alive: true, Nonvoter: demoted},
		}}
		if got := stateOf(o).Needed; got != want {
			t.Errorf("demoted = %v: got needed = %v, want %v", demoted, got, want)
		}
	}
}
