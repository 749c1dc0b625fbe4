package command

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/manager/internal/jobs/spec"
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

func TestAnOptionNamesASecretAsAVariableDoes(t *testing.T) {
	for _, run := range [][]string{{"sign", "--passphrase", planted}, {"sign", "--wallet-pw=" + planted}} {
		if got := Secrets(spec.Command{Run: run}); !slices.Contains(got, planted) {
			t.Errorf("%q: got the secrets %q, want %s among them", run, got, planted)
		}
	}
}

func TestAPasswordThatLooksLikeAnAccountIsASecret(t *testing.T) {
	got := Secrets(spec.Command{Run: []string{"cache", "--redis-auth", "swordfish"}})
	if !slices.Contains(got, "swordfish") {
		t.Errorf("got the secrets %q, want swordfish among them", got)
	}
}

func TestAnAuthorizationIsNoSecret(t *testing.T) {
	for _, run := range [][]string{
		{"claim", "--auth", "myproducer11@claim"},
		{"claim", "--auth=myproducer11"},
		{"claim", "--auth", "alice@active,bob@active"},
		{"claim", "--no-auth", "https://api.example.com"},
		{"claim", "--contract=eosio.auth", "https://api.example.com"},
	} {
		if got := Secrets(spec.Command{Run: run}); len(got) > 0 {
			t.Errorf("%q: got the secrets %q, want none", run, got)
		}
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

// reportPlace is a script that reports its argument as an item's place and as its state.
const reportPlace = `printf '{"state":"%s","items":[{"place":"%s"}]}\n' "$1" "$1"`

func TestAPlaceWithoutASecretIsStoredUnchanged(t *testing.T) {
	for name, c := range map[string]struct{ value, place string }{
		"a name that contains rt1_":     {"", "/srv/export/part1_2027_01.csv"},
		"a name that begins with rt1_":  {"", "s3://bucket/rt1_wax_daily/2027-01-04.json"},
		"a name that contains KEY:":     {"", "redis://cache/LAST_KEY:7"},
		"another chain's address":       {"", "5Hq8vWz3mKpXn7Ry2TbUcJd4FgLsAe6NhVo9PiQxZw1M"},
		"a folder that is not made yet": {"/usr/Snapshots2027", "/usr/Snapshots2027/1.bin"},
		"a relative folder":             {"snapshots/wax-2027", "snapshots/wax-2027/1.bin"},
		"a bucket":                      {"s3://wax2snapshots/Y2026", "s3://wax2snapshots/Y2026/1.bin"},
		"a web site":                    {"https://files.invalid/wax/2026", "https://files.invalid/wax/2026/1.bin"},
		"another host":                  {"backup@nas:/srv/wax", "backup@nas:/srv/wax/1.bin"},
		"an rclone remote":              {"remote:wax-snapshots/v8", "remote:wax-snapshots/v8/1.bin"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.command.Env = map[string]string{"DEST": c.value}
			expect(t, r.shell(t.Context(), reportPlace, c.place), fsm.EndFinal, "")
			got := r.reports[0]
			if got.Items[0].Place != c.place || string(got.State) != `"`+c.place+`"` {
				t.Errorf("got the place %s and the state %s, want %s", got.Items[0].Place, got.State, c.place)
			}
		})
	}
}

func TestASimpleSecretIsNotStored(t *testing.T) {
	for _, c := range []struct{ name, value, secret string }{
		{"PASSPHRASE", "swordfish", "swordfish"},
		{"WALLET_PW", "swordfish", "swordfish"},
		{"PIN", "83749201", "83749201"},
		{"SECRET", "/swordfish/again", "swordfish"},
		{"LOGIN", "indexer:swordfish", "swordfish"},
		{"DB", "host=db password=swordfish", "swordfish"},
		{"DB", "postgres://indexer:swordfish@db/blocks", "swordfish"},
		{"SEED", "swordfish ability able about", "swordfish"},
	} {
		r := newRig(t)
		r.command.Env = map[string]string{c.name: c.value}
		expect(t, r.shell(t.Context(), reportPlace, c.value), fsm.EndFinal, "")
		if got := string(r.reports[0].State) + r.reports[0].Items[0].Place; strings.Contains(got, c.secret) {
			t.Errorf("%s=%s: got %s, want it without %s", c.name, c.value, got, c.secret)
		}
	}
}

func TestASecretThatResemblesANameIsNotStored(t *testing.T) {
	token := "rt1_aaaaaaaa_" + strings.Repeat("b", 32)
	for _, c := range []struct{ name, value, secret string }{
		{"DB", "host=db password=swordfish99", "swordfish99"},
		{"OPTIONS", "--password swordfish99", "swordfish99"},
		{"LOGIN", "indexer:swordfish99", "swordfish99"},
		{"PASSWORD_PROD", "correct-horse-battery", "correct-horse-battery"},
		{"TOKEN2", "swordfish99", "swordfish99"},
		{"API_KEY_NODE", "3f9a0c7e51b24d68", "3f9a0c7e51b24d68"},
		{"PUSHOVER_USER", "uQiRzpo4DXghDmr9", "uQiRzpo4DXghDmr9"},
		{"API_USER", token, token},
	} {
		names := newPlaceholders(map[string]string{c.name: c.value})
		place := "db/" + c.secret
		stored := names.replace(wire.WorkReport{Items: []wire.WorkItem{{Place: place}}}).Items[0]
		if strings.Contains(stored.Place, c.secret) {
			t.Errorf("%s=%s: got %s, want it without %s", c.name, c.value, stored.Place, c.secret)
		}
		if got := names.fill(wire.Work{Remove: &stored}).Remove.Place; got != place {
			t.Errorf("%s=%s: got %s back, want %s", c.name, c.value, got, place)
		}
	}
}

func TestANameInAVariableIsStoredUnchanged(t *testing.T) {
	for name, value := range map[string]string{
		"TOKEN_CONTRACT": "eosio.token", "BUCKET": "wax2snapshots", "KEYSPACE": "wax_blocks",
	} {
		report := wire.WorkReport{Items: []wire.WorkItem{{Place: value}}}
		if got := newPlaceholders(map[string]string{name: value}).replace(report).Items[0].Place; got != value {
			t.Errorf("%s: got %s, want %s", name, got, value)
		}
	}
}

func TestAnItemKeepsItsHostAndGetsTheNewPassword(t *testing.T) {
	const before = "sftp://wax:" + planted + "@old.invalid/snapshots"
	stored := newPlaceholders(map[string]string{"DEST": before}).
		replace(wire.WorkReport{Items: []wire.WorkItem{{Place: before + "/1.bin"}}})
	got := newPlaceholders(map[string]string{"DEST": "sftp://wax:rotated4712@new.invalid/snapshots"}).
		fill(wire.Work{Remove: &stored.Items[0]})
	if want := "sftp://wax:rotated4712@old.invalid/snapshots/1.bin"; got.Remove.Place != want {
		t.Errorf("got %s, want %s", got.Remove.Place, want)
	}
}

func TestThePlaceholdersOfOlderVersionsAreFilledIn(t *testing.T) {
	dir := t.TempDir()
	got := newPlaceholders(map[string]string{"OUT": dir, "DEST": "s3://wax-snapshots/2026"}).
		fill(wire.Work{State: []byte(`["***OUT***/1","***DEST***/2"]`)})
	if want := `["` + dir + `/1","s3://wax-snapshots/2026/2"]`; string(got.State) != want {
		t.Errorf("got %s, want %s", got.State, want)
	}
}

func TestAReportWithAKeyIsRefused(t *testing.T) {
	token := "rt1_aaaaaaaa_" + strings.Repeat("b", 32)
	for _, key := range []string{token, "PVT_K1_" + strings.Repeat("c", 50), "5K" + strings.Repeat("d", 49)} {
		for _, report := range []string{`{"state":{"k":"%s"}}`, `{"items":[{"place":"db/%s"}]}`} {
			r := newRig(t)
			got := r.shell(t.Context(), `printf "$1" "$2"`, report, key)
			expect(t, got, fsm.EndError, "contains a private key or a token")
			if len(r.reports) != 0 {
				t.Errorf("got the reports %+v, want none", r.reports)
			}
		}
	}
}

func TestPathsStayReadableInOutput(t *testing.T) {
	r := newRig(t)
	file := r.file(t, "etc/bot.toml", "dir = '/usr/not-made-yet/cache'\n")
	must(t, os.Chmod(file, 0o600))
	r.command.Read = []string{file}
	r.command.Env = map[string]string{"OUT": "/usr/not-made-yet/out", "DEST": "s3://wax-snapshots/2026"}
	const want = "/usr/not-made-yet/cache /usr/not-made-yet/out s3://wax-snapshots/2026/part1_2027_01.csv"
	expect(t, r.shell(t.Context(), `echo "$1" >&2; exit 1`, want), fsm.EndError, want)
}

func TestTheBodyOfAnUnknownPEMKeyIsHidden(t *testing.T) {
	r := newRig(t)
	got := r.shell(t.Context(), `printf '%s\n' "$@" >&2; exit 1`,
		"-----BEGIN EC PRIVATE KEY-----", "MHcC"+planted, planted+"+/==", "-----END EC PRIVATE KEY-----", "failed")
	expect(t, got, fsm.EndError, "failed")
	if all := got.Text + r.log.String(); strings.Contains(all, planted) {
		t.Errorf("got %q, want it without the key", all)
	}
}

func TestASecretThatIsCutOffIsNotLogged(t *testing.T) {
	const half = len(planted) - 2
	for name, c := range map[string]struct {
		before int // bytes before the secret
		limit  uint64
	}{
		"by the output limit": {1024 - half, 1024},
		"by the line limit":   {maxLineBytes - half, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.command.Output = c.limit
			r.command.Env = map[string]string{"PASSWORD": planted}
			r.shell(t.Context(), `printf "%$1s%s\n" 'login ' "$PASSWORD"`, strconv.Itoa(c.before))
			if got := strings.TrimSpace(r.log.String()); got != "login" {
				t.Errorf("got the log %q, want %q", got, "login")
			}
		})
	}
}
