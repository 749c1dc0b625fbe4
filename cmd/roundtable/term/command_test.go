package term

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var commands = []string{
	"roundtable backup restore latest --member m2 --wait --instance testnet",
	"roundtable maintenance on --member m1 --reason 'new disk, and a reboot'",
	"roundtable members remove m3",
	`cleos push action eosio actfinkey '["mybp", "PUB_BLS_` + strings.Repeat("x", 130) + `"]' -p mybp@active`,
	"systemctl enable --now roundtable@testnet",
	"sudo roundtable attach --join -",
	"roundtable home export | ssh bp2.example.org roundtable home import",
	"mkdir -p /mnt/backups && chown -R nodeos: /mnt/backups",
	"ss -tulpn 'sport = :9080'",
	"(roundtable config get overlay | grep -v size; echo size = 4) | roundtable config set --overlay - --wait",
	`old=$(roundtable config get overlay) && (echo "$old"; echo a = 1) | roundtable config set --overlay -`,
	"`/opt/node/start.sh and then some more`",
	`"roundtable cluster-version finalize"`,
	"(chmod 600 /etc/roundtable/key)",
}

// TestCommandsStayWhole: wherever a command stands in a text, no way of printing breaks it, or shows only its start.
func TestCommandsStayWhole(t *testing.T) {
	ways := map[string]func(*Printer, string){
		"Line":   func(p *Printer, s string) { p.Line("%s", s) },
		"red":    func(p *Printer, s string) { p.Color = true; p.Line("%s", Red.Paint(s)) },
		"Para":   func(p *Printer, s string) { p.Para(Red, "warning: ", s) },
		"Ask":    func(p *Printer, s string) { p.Ask("- " + s + "\nContinue?") },
		"Keep":   func(p *Printer, s string) { p.Progress().Keep("%s", s) },
		"last":   func(p *Printer, s string) { p.Table([]string{"id", "what"}, [][]any{{1, s}}) },
		"middle": func(p *Printer, s string) { p.Table([]string{"id", "what", "by"}, [][]any{{1, s, "m1"}}) },
		"Show":   func(p *Printer, s string) { p.Progress().Show(s) },
	}
	for name, write := range ways {
		for _, command := range commands {
			for before := range 20 {
				var out strings.Builder
				text := strings.Repeat("fix: ", before) + command + ", then look at the node's log again"
				write(&Printer{Writer: &out, Width: 80, Now: time.Now}, text)
				leftOut := name == "Show" && !strings.Contains(out.String(), command[:4])
				if !strings.Contains(out.String(), command) && !leftOut {
					t.Errorf("%s: got\n%s\nwant this on one line: %s", name, &out, command)
					break
				}
			}
		}
	}
}

func TestACommandEndsWhereItsSentenceGoesOn(t *testing.T) {
	for text, want := range map[string]string{
		"run roundtable status and see":           `["run" "roundtable status" "and" "see"]`,
		"see roundtable status: nothing works":    `["see" "roundtable status:" "nothing" "works"]`,
		"(roundtable reload) fixes things":        `["(roundtable reload)" "fixes" "things"]`,
		"(see roundtable lease) soon":             `["(see" "roundtable lease)" "soon"]`,
		"roundtable uses nodeos' data; keep that": `["roundtable uses nodeos' data;" "keep" "that"]`,
		"- ports:  9080":                          `["-" "ports:" "" "9080"]`,
	} {
		if got := fmt.Sprintf("%q", wrapUnits(text)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAnIndentedCommandIsTheWholeLine(t *testing.T) {
	var out strings.Builder
	line := "  ssh bp2 for f in a b; do echo " + strings.Repeat("word ", 20) + "; done"
	(&Printer{Writer: &out, Width: 80}).Line("%s", line)
	if got := out.String(); got != line+"\n" {
		t.Errorf("got %q, want %q", got, line)
	}
}
