package main

import (
	"net/http"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/cluster/hostloss"
	"roundtable/cmd/roundtable/exit"
)

// onlyCAKeyOn returns the host losses of a cluster in which one member has the CA key.
func onlyCAKeyOn(id string) []wire.HostLoss {
	return []wire.HostLoss{{Member: id, Risks: []wire.Risk{{Need: hostloss.CA, Severity: wire.Info}}}}
}

func TestAnInvitationSaysIfNobodyCanAdmitTheMember(t *testing.T) {
	members := []wire.Member{{ID: "m1"}, {ID: "m2", Alive: true}}
	for name, tc := range map[string]struct {
		cluster wire.Overview
		want    string // "": no warning
	}{
		"lost":         {wire.Overview{Alerts: []wire.Alert{{Code: "ca_key_missing"}}}, "no member has the CA key"},
		"on dead host": {wire.Overview{Members: members, HostLosses: onlyCAKeyOn("m1")}, "m1 has the CA key, but is not"},
		"on live host": {wire.Overview{Members: members, HostLosses: onlyCAKeyOn("m2")}, ""},
		"unknown":      {wire.Overview{Members: members}, ""},
	} {
		f := newFakeAPI(t)
		f.on("GET /cluster", tc.cluster)
		f.answer("POST /cluster/members", http.StatusCreated, wire.Invited{ID: "m4", Join: "rtj1_JOINSTRING"})
		for _, format := range []string{"table", "json"} {
			code, out, warning := command("members", "add", "m4", "--output", format, "--server", f.URL)
			if code != exit.OK || !strings.Contains(out, "rtj1_JOINSTRING") {
				t.Errorf("%s, %s: got exit %d and %q, want an invitation", name, format, code, out)
			}
			cured := strings.Contains(warning, "roundtable home put ca.key tls/")
			if !strings.Contains(warning, tc.want) || cured != (tc.want != "") {
				t.Errorf("%s, %s: got %q on stderr, want %q", name, format, warning, tc.want)
			}
		}
	}
}
