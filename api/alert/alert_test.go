package alert

import (
	"slices"
	"strings"
	"testing"

	"roundtable/api/wire"
)

func TestDeclarationsAreComplete(t *testing.T) {
	var walk func(path ...string)
	walk = func(path ...string) {
		for _, cause := range Of(path[len(path)-1]).Follows {
			if Of(cause).Code == "" || slices.Contains(path, cause) {
				t.Fatalf("got the causes %q, want declared codes without a cycle", append(path, cause))
			}
			walk(append(path, cause)...)
		}
	}
	for _, a := range Types() {
		if walk(a.Code); a.Meaning == "" || a.Link == "" || len(a.Messages) == 0 {
			t.Errorf("got %+v, want a meaning, a link and a message", a)
		}
	}
}

func TestFold(t *testing.T) {
	for given, want := range map[string]string{ // severity/code/member
		"critical/slots_missed/ critical/no_holder/ critical/chain_lost/": "chain_lost+slots_missed+no_holder",
		"warning/member_unfit/a warning/disk_full/a":                      "disk_full+member_unfit",
		"warning/member_unfit/a warning/disk_full/b":                      "member_unfit disk_full",
		"critical/double_signed/a critical/double_signed/b":               "double_signed+double_signed",
		"warning/no_standby/ info/member_unfit/a":                         "no_standby member_unfit",
		"warning/key_file_problem/a warning/member_down/a":                "member_down+key_file_problem",
		"critical/no_holder/ warning/of_a_newer_version/":                 "no_holder of_a_newer_version",
	} {
		var alerts []wire.Alert
		for word := range strings.FieldsSeq(given) {
			parts := strings.Split(word, "/")
			alerts = append(alerts, wire.Alert{Severity: parts[0], Code: parts[1], Member: parts[2]})
		}
		got := ""
		for _, g := range Fold(alerts) {
			got += " " + g.Code
			for _, a := range g.Consequences {
				got += "+" + a.Code
			}
		}
		if got[1:] != want {
			t.Errorf("%s: got %q, want %q", given, got[1:], want)
		}
	}
}

func TestAnActionIsNeverFolded(t *testing.T) {
	down := wire.Alert{Code: wire.AlertMemberDown, Severity: wire.Warning, Member: "m1"}
	for _, tc := range []struct {
		code, hint string
		folded     bool
	}{
		{wire.AlertFinalizerSilent, "cleos push action eosio actfinkey", false},
		{wire.AlertMemberUnfit, "roundtable restart m1 --wait", false},
		{wire.AlertFinalizerSilent, "", true},
		{wire.AlertMemberUnfit, "roundtable members --instance test", true},
		{wire.AlertPlanFailed, "roundtable operations 12", true},
		{SettingWaits, "roundtable reload", true},
	} {
		effect := wire.Alert{Code: tc.code, Severity: wire.Warning, Member: "m1", Hint: tc.hint}
		if got := Covers(down, effect); got != tc.folded {
			t.Errorf("%s with the hint %q: got folded = %v, want %v", tc.code, tc.hint, got, tc.folded)
		}
	}
}

func TestFoldKeepsTheConsequenceOfARepeatedOutage(t *testing.T) {
	const advice = "roundtable restart m2"
	groups := Fold([]wire.Alert{
		{Code: "no_leader", Severity: wire.Critical, Member: "m1"},
		{Code: "no_leader", Severity: wire.Critical, Member: "m2", Hint: advice},
		{Code: "member_down", Severity: wire.Warning, Member: "m2", Hint: advice},
	})
	shown := len(groups)
	for _, g := range groups {
		shown += len(g.Consequences)
	}
	if shown != 3 {
		t.Errorf("got %d alerts in %+v, want all 3", shown, groups)
	}
}
