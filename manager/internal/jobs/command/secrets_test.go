package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/test/files"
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

func TestSecretsAreLearnedFromAnyKindOfFile(t *testing.T) {
	const password = "Tr0ub4dor3"
	for name, text := range map[string]string{
		"secrets.toml": `api_token = "` + password + `"`,
		"db.json":      `{"user": "indexer", "password": "` + password + `"}`,
		"escaped.json": `{"password":"\u0054r0ub4dor3"}`,
		"db.yaml":      "user: indexer\npassword: " + password + "\n",
		"db.xml":       "<db><password>" + password + "</password></db>",
		"notepad.txt":  files.AsSaved("password=" + password + "\n")["UTF-16"],
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			file := r.file(t, "etc/"+name, text)
			must(t, os.Chmod(file, 0o600))
			r.command.Read = []string{file}
			got := r.shell(t.Context(), `echo "indexer cannot log in with Tr0ub$((2+2))dor3" >&2; exit 1`)
			expect(t, got, fsm.EndError, "indexer cannot log in with ***")
		})
	}
}

func TestAJobFileIsNotASecret(t *testing.T) {
	r := newRig(t)
	files.Write(t, filepath.Join(r.guard.Jobs, "j.toml"), "description = 'publish-the-prices'\n")
	r.command.Read = []string{r.guard.Jobs}
	got := r.shell(t.Context(), `echo "cannot publish-the-prices" >&2; exit 1`)
	expect(t, got, fsm.EndError, "cannot publish-the-prices")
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
