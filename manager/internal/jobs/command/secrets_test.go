package command

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
)

const planted = "planted4711"

func TestNoSecretLeavesTheMember(t *testing.T) {
	const script = `echo "$V" ` + planted + `; printf '{"message":"%s"}\n' ` + planted + `
printf '{"state":{"url":"%s"},"items":[{"place":"%s/x"}]}\n' "$1" "$1"
head -c 390 /dev/zero | tr '\0' x >&2; echo ` + planted + ` >&2; exit 1`
	for _, value := range []string{
		planted, "postgres://indexer:" + planted + "@db.invalid/blocks", "https://prices.invalid/v1?key=" + planted,
		"https://hooks.invalid/T1/" + planted, "host=db password=" + planted, "indexer:" + planted + "@tcp(db)/blocks",
		"/" + planted + " " + "token=" + planted,
	} {
		r := newRig(t)
		r.command.Env = map[string]string{"V": value}
		result := r.shell(t.Context(), script, value)
		all, err := json.Marshal([]any{result, r.reports, r.log.String()})
		if must(t, err); result.End != fsm.EndError || len(r.reports) != 2 || strings.Contains(string(all), planted[:7]) {
			t.Fatalf("with %s: %s", value, all)
		}

		// The program gets back what it has reported.
		r.request.State, r.request.Remove = r.reports[1].State, &wire.WorkItem{Place: r.reports[1].Items[0].Place}
		r.command.Remove = []string{"sh", "-c", `read -r line; case $line in *"\"$V/x\""*"\"$V\""*) ;; *) exit 1; esac`}
		expect(t, r.run(t.Context(), "false"), fsm.EndFinal, "")
	}
}

func TestSecretsInArgumentsAndFiles(t *testing.T) {
	r := newRig(t)
	file := r.file(t, "etc/bot.env", "ANY="+planted+"file\n")
	must(t, os.Chmod(file, 0o600))
	r.command.Read = []string{file}
	got := r.shell(t.Context(), `echo "$@" $(cat "$1") >&2; exit 1`,
		file, "--password", planted+"a", "--api-key="+planted+"b")
	if expect(t, got, fsm.EndError, "--password ***"); strings.Contains(got.Text, planted) {
		t.Errorf("got %q", got.Text)
	}
}

func TestNamesAndPathsStayReadableInReports(t *testing.T) {
	r := newRig(t)
	r.command.Env = map[string]string{"PAIR": "eosusd", "DIR": r.root, "SITE": "https://files.example.org/snapshots"}
	got := r.shell(t.Context(),
		`printf '{"state":{"pair": "%s"},"items":[{"place":"%s/1"},{"place":"%s/2"}]}' $PAIR $DIR $SITE`)
	expect(t, got, fsm.EndFinal, "")
	if w := r.reports[0]; string(w.State) != `{"pair": "eosusd"}` || w.Items[0].Place != r.root+"/1" ||
		w.Items[1].Place != "https://files.example.org/snapshots/2" {
		t.Errorf("the state is %s, and the items are %+v", w.State, w.Items)
	}
}
