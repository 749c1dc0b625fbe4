package spec

import (
	"errors"
	"strings"
	"testing"
	"unicode"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"roundtable/fsm"
)

const (
	claim = `
[action]
account = "eosio"
name = "claimrewards"
permission = "mybp@claim"
key_file = "claim.key"
`
	report = "\n[command]\nrun = [\"report\"]\n"
	worker = "\n[worker]\n"

	// Neither is the key of any account: they only have the form.
	oldKey = "5KabcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ"
	newKey = "PVT_K1_2abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ"
)

func mustParse(t *testing.T, text string) Job {
	t.Helper()
	job, err := Parse("job", []byte(text), "/jobs")
	if err != nil {
		t.Fatal(err)
	}
	return job
}

func TestParse(t *testing.T) {
	const second, minute, hour = 1000, 60_000, 3_600_000
	action := fsm.ActionSpec{
		Account: "eosio", Name: "claimrewards", Actor: "mybp", Permission: "claim", KeyFile: "claim.key", Data: "{}",
	}
	plain := &Command{Run: []string{"report"}, Memory: 1 << 30}
	for name, c := range map[string]struct {
		text    string
		change  func(*fsm.JobSpec)
		command *Command
	}{
		"action": {`after = "24h1s"` + claim + `not_yet = ["already"]` +
			"\ndata = { owner = \"mybp\" }", func(s *fsm.JobSpec) {
			s.Kind, s.When.After, s.Action = fsm.JobAction, 24*hour+second, action
			s.Action.NotYet, s.Action.Data = []string{"already"}, `{"owner":"mybp"}`
		}, nil},
		"action without data": {"at_block = 4294967295" + claim, func(s *fsm.JobSpec) {
			s.Kind, s.When.AtBlock, s.Action = fsm.JobAction, 4294967295, action
		}, nil},
		"action with a command": {`every = "1m"` + claim + report, func(s *fsm.JobSpec) {
			s.Kind, s.When.Every, s.Action, s.HasProgram = fsm.JobAction, minute, action, true
			s.Action.Data = ""
		}, plain},
		"command": {`cron = " 30  4 * * * "
			timezone = "Europe/Berlin"
			jitter = "10s"
			late = "1h"
			catch_up = true
			member = "m2"
			holder = true
			timeout = "2h"
			stall = "5m"
			retries = 0
			backoff = "500ms"
			space = "2GB"
			params = { pair = "<eos>" }
			items.keep = "1w"
			[command]
			run = ["bin/x", "./x.py", "a/b", "./"]
			remove = ["./rm.sh"]
			env = { A = "", B = "b" }
			read = ["data", "/etc/x/", "data"]
			write = ["../out"]
			memory = "64MiB"
			output = 4096`, func(s *fsm.JobSpec) {
			*s = fsm.JobSpec{
				ID: "job", Kind: fsm.JobCommand, When: fsm.JobSchedule{Cron: "30 4 * * *", Zone: "Europe/Berlin"},
				Jitter: 10 * second, Late: hour, CatchUp: true, Member: "m2", Holder: true, Timeout: 2 * hour,
				Stall: 5 * minute, Backoff: 500, Space: 2e9, HasProgram: true, Params: `{"pair":"<eos>"}`,
				Keep: 7 * 24 * hour, Removes: true,
			}
		}, &Command{
			Run: []string{"/jobs/bin/x", "/jobs/x.py", "a/b", "./"}, Remove: []string{"/jobs/rm.sh"},
			Env: map[string]string{"A": "", "B": "b"}, Read: []string{"/etc/x", "/jobs/data"}, Write: []string{"/out"},
			Memory: 64 << 20, Output: 4096,
		}},
		"event": {`on = "backup.done"` + report, func(s *fsm.JobSpec) {
			s.Kind, s.When.On, s.HasProgram = fsm.JobCommand, "backup.done", true
		}, plain},
		"days": {`every = "1d12h"` + worker, func(s *fsm.JobSpec) { s.When.Every, s.Needs = 36*hour, "job" }, nil},
		"empty range": {worker + "[range]", func(s *fsm.JobSpec) {
			s.Needs, s.Range, s.Timeout, s.Stall = "job", fsm.RangeSpec{Piece: 1000, Parallel: 1}, hour, 10*minute
		}, nil},
		"range": {"every_blocks = 120\ntimeout = \"1m\"" + worker +
			"needs = \"index\"\nremoves = true\n" +
			"[range]\nfrom = 5\nto = 5\npiece = 2\nparallel = 8", func(s *fsm.JobSpec) {
			s.When.Blocks, s.Needs, s.Removes, s.Timeout = 120, "index", true, minute
			s.Range = fsm.RangeSpec{From: 5, To: 5, Piece: 2, Parallel: 8}
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			want := fsm.JobSpec{ID: "job", Kind: fsm.JobWorker, Timeout: 10 * minute, Retries: 3, Backoff: 5 * second}
			c.change(&want)
			got := mustParse(t, c.text)
			if d := cmp.Diff(Job{Spec: want, Command: c.command, Digest: got.Digest}, got); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

func TestDataBecomesJSON(t *testing.T) {
	for data, want := range map[string]string{
		"{ b = 9223372036854775807, a = -9007199254740993 }":     `{"a":-9007199254740993,"b":9223372036854775807}`,
		`{ quotes = [{ value = 0x10, pair = "é&" }], x = 0.25 }`: `{"quotes":[{"pair":"é&","value":16}],"x":0.25}`,
		"{ at = 2030-01-02T03:04:05.5+01:00, l = [] }":           `{"at":"2030-01-02T02:04:05.5","l":[]}`,
		"{ at = 2030-01-02T03:04:05, day = 2030-01-02 }":         `{"at":"2030-01-02T03:04:05","day":"2030-01-02"}`,
		`["mybp", 7]`: `["mybp",7]`,
		`'{"n": 18446744073709551615, "a": null}'`: `{"a":null,"n":18446744073709551615}`,
	} {
		if got := mustParse(t, claim+"data = "+data).Spec.Action.Data; got != want {
			t.Errorf("%s: got %s, want %s", data, got, want)
		}
	}
}

func TestSeveralActionsAndPermissions(t *testing.T) {
	const text = `follows = "claim"
[[action]]
account = "eosio"
name = "first"
permission = ["payer@cpu", "bp@jobs"]
key_file = ["payer.key", "jobs.key"]
data = ["bp"]
[[action]]
account = "eosio"
name = "second"
permission = "bp@jobs"
key_file = "jobs.key"
[command]
run = ["true"]`
	want := []fsm.ActionSpec{
		{Account: "eosio", Name: "first", Actor: "payer", Permission: "cpu", KeyFile: "payer.key", Data: `["bp"]`,
			Cosigners: []fsm.Signer{{Actor: "bp", Permission: "jobs", KeyFile: "jobs.key"}}},
		{Account: "eosio", Name: "second", Actor: "bp", Permission: "jobs", KeyFile: "jobs.key"},
	}
	got := mustParse(t, text).Spec
	diff := cmp.Diff(want, got.Actions())
	if diff != "" || got.When.Follows != "claim" || fsm.MinVersionOf(fsm.PutJob{Spec: got}) != 7 {
		t.Errorf("%+v: %s", got, diff)
	}
}

// The digests are those that df4db59 computes. A member with another one would not run the job during an upgrade.
func TestDigestsStayTheSame(t *testing.T) {
	for text, want := range map[string]string{report: "39a15fa3f8c29786", claim: "6ecdbef841a4a7d8"} {
		if got := mustParse(t, text).Digest; got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	action := func(old, replacement string) string { return strings.Replace(claim, old, replacement, 1) }
	for _, c := range []struct{ text, want string }{
		{"", "job.toml: it does not say what to do (hint: add an [action]"},
		{"every = 5m" + report, "job.toml:1: it is not valid TOML"},
		{"every = “5m”" + report, "typographic quotes"},
		{"every = \"1m\"\nevery = \"2m\"" + report, "job.toml:2: it is not valid TOML"},
		{"params = { a = 'caf\xe9' }" + report, "not UTF-8"},
		{"every = '5m\u00a0'" + report, "U+00A0 (no-break space)"},
		{report + strings.Repeat("#", MaxText), "larger than 64 KiB"},
		{"\nevrey = \"1m\"" + report, "job.toml:2: evrey: unknown key (hint: did you mean every?)"},
		{`Every = "1m"` + report, "did you mean every?"},
		{report + `every = "1m"`, "job.toml:4: command.every: unknown key (hint: move it to the top"},
		{`run = ["x"]`, "run: unknown key (hint: move it under [command])"},
		{`name = "x"` + report, "named after its file"},
		{"[comand]", "job.toml:1: comand: unknown key (hint: did you mean command?)"},
		{worker + "zzz = 1", "the keys here are needs, removes"},
		{"[[command]]\nrun = [\"x\"]", "command: must be a section"},
		{"every = 60" + report, "every: must be a duration"},
		{`every = "1 minute"` + report, "every: must be a duration"},
		{`every = "999ms"` + report, `every: "999ms" is out of range`},
		{`every = "0s"` + report, "out of range"},
		{`every = "9999w"` + report, "out of range"},
		{`every = "9999w2562047h"` + report, "must be a duration"},
		{`jitter = "-1s"` + report, "out of range"},
		{"every = \"1m\"\ncron = \"* * * * *\"" + report, "job.toml:2: cron: cannot be combined with every"},
		{`cron = "* * * *"` + report, "five fields"},
		{`cron = "61 * * * *"` + report, "job.toml:1: cron: "},
		{`cron = "0 0 30 2 *"` + report, "job.toml:1: cron: "},
		{`cron = ""` + report, "cron: must be a non-empty string"},
		{"cron = \"0 0 * * *\"\ntimezone = \"Local\"" + report, "timezone: \"Local\" is not a known time zone"},
		{"cron = \"0 0 * * *\"\ntimezone = \"Berlin\"" + report, "timezone: \"Berlin\" is not a known time zone"},
		{`timezone = "UTC"` + report, "timezone: only applies to cron"},
		{"every_blocks = 1" + report, "every_blocks: must be a whole number from 2"},
		{"at_block = 4294967296" + report, "at_block: must be a whole number"},
		{`on = "backup.don"` + report, "did you mean backup.done?"},
		{`on = "backup.put"` + report, "is not a known kind of event"},
		{`on = "job.failing"` + report, "cannot trigger a job"},
		{"after = \"1h\"\ncatch_up = true" + report, "catch_up: only applies to"},
		{`jitter = "1s"` + report, "jitter: only applies to"},
		{"every = \"1m\"\njitter = \"1m\"" + report, "jitter: must be shorter"},
		{"cron = \"*/5 * * * *\"\njitter = \"1h\"" + report, "jitter: must be shorter"},
		{"cron = \"0 9,10 * * *\"\njitter = \"1h\"" + report, "jitter: must be shorter"},
		{"cron = \"0 0 * * mon,wed\"\njitter = \"2d\"" + report, "jitter: must be shorter"},
		{`holder = "yes"` + report, "holder: must be true or false"},
		{`member = "a b"` + report, "member: is not a valid member name"},
		{"retries = 17" + report, "retries: must be a whole number from 0 to 16"},
		{`stall = "11m"` + report, "stall: is longer than the timeout of 10m"},
		{`space = "much"` + report, "space: must be a size"},
		{"params = [1]" + report, "params: must be a table"},
		{"params = { a = [nan] }" + report, "job.toml:1: params.a.0: JSON cannot represent this number"},
		{"params.a = \"" + strings.Repeat("x ", fsm.MaxJobSpec) + `"` + report, "the limit is 4096"},
		{"[command]", "job.toml:1: command.run: is missing"},
		{"[command]\nrun = \"ls -l\"", "no shell to split"},
		{"[command]\nrun = []", "names no program"},
		{"[command]\nrun = [\"~/x\"]", `no shell to expand "~"`},
		{report + "memory = 512", "command.memory: must be at least 1MiB"},
		{report + `read = [""]`, "has an empty path"},
		{report + worker, "worker: cannot be combined"},
		{`member = "m1"` + worker, "member: a worker job does not run on a member"},
		{worker + `needs = "Index"`, "worker.needs: is not a valid name"},
		{worker + "[range]\nto = 5", "range.from: is missing"},
		{worker + "[range]\nfrom = 6\nto = 5", "job.toml:5: range.to: is less than from"},
		{worker + "[range]\nfrom = 0", "range.from: must be a whole number from 1"},
		{worker + "[range]\nparallel = 9", "range.parallel: must be"},
		{action("@claim", "@active"), "job.toml:5: action.permission: a job must not sign with active"},
		{action("@claim", "@owner"), "must not sign with owner"},
		{action("@claim", ""), "ACCOUNT@PERMISSION"},
		{action(`"eosio"`, `"EOSIO"`), `action.account: "EOSIO" is not a valid Antelope name`},
		{action(`key_file = "claim.key"`, ""), "job.toml:2: action.key_file: is missing"},
		{claim + `not_yet = [" "]`, "would match every rejection"},
		{claim + `data = "owner"`, "action.data: must be a table"},
		{claim + "data = {}" + report, "action.data: the command supplies the data"},
		{`follows = "job"` + report, "follows: must be the name of another job"},
		{"follows = \"a\"\nevery = \"1m\"" + report, "follows: cannot be combined with every"},
		{report + "reports = false\n[range]", "needs reports"},
		{"action = []", "must have 1 to 8 actions"},
		{strings.Repeat(action("[action]", "[[action]]"), 9), "must have 1 to 8 actions"},
		{action("[action]", "[[action]]") + "[[action]]\naccount = 1", "job.toml:7: action.name: is missing"},
		{action(`"claim.key"`, `["a.key", "b.key"]`), "names 2 files for 1 permissions"},
		{claim + "[range]", "range: an action has no blocks"},
		{claim + "[params]", "params: only a command or a worker"},
		{claim + report + `remove = ["x"]`, "command.remove: an action has no items"},
	} {
		if _, err := Parse("job", []byte(c.text), "/jobs"); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%.80q: got %v, want %q", c.text, err, c.want)
		}
	}
	if _, err := Parse("My Job", []byte(report), "/jobs"); err == nil || !strings.Contains(err.Error(), "valid name") {
		t.Errorf("a bad name: %v", err)
	}
}

func TestErrorsQuoteNoSecret(t *testing.T) {
	texts := []string{
		report + "env = { TOKEN = 73519 }", report + "env = { TOKEN = 735199999999999999999999 }",
		report + "env = { TOKEN = abcdefgh }", report + "env = { TOKEN = 73519e999 }", report + `env = ["T=abcdefgh"]`,
		report + `env = { "T=abcdefgh" = "" }`, report + `env = { T = "abcdefgh\q" }`, report + `env = "T=abcdefgh"`,
		report + `env = { T = "abcdefgh`, report + "env = { T = 73519-99-99 }", report + `env.T = ["abcdefgh"]`,
	}
	for _, key := range []string{oldKey, newKey} {
		for _, line := range []string{
			"KEY", "KEY = 1", `key = "KEY"`, `data = { a = [{ b = "x KEY" }] }`, "data = { KEY = 1 }",
			`data = '{"a":"KEY"}'`, `data = { a = 'x\nKEY' }`, `not_yet = ["KEY"]`, "[KEY]\n[KEY]",
		} {
			texts = append(texts, claim+strings.ReplaceAll(line, "KEY", key))
		}
		for _, value := range []string{"claim.key", "eosio", "mybp@claim", "mybp"} {
			texts = append(texts, strings.Replace(claim, value, key, 1), strings.Replace(claim, value, key[:48], 1))
		}
		for _, name := range []string{"every", "cron", "on", "member", "space", "params.a"} {
			texts = append(texts, name+` = "`+key+`"`+report)
		}
	}
	for _, text := range texts {
		_, err := Parse("job", []byte(text), "/jobs")
		if err == nil || strings.Contains(err.Error(), "abcdefgh") || strings.Contains(err.Error(), "73519") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestParseRequest(t *testing.T) {
	if spec, err := ParseRequest("job", []byte(claim)); err != nil || !cmp.Equal(spec, mustParse(t, claim).Spec) {
		t.Errorf("got %+v, %v", spec, err)
	}
	for _, text := range []string{report, claim + report} {
		if _, err := ParseRequest("job", []byte(text)); !errors.Is(err, fsm.ErrJobProgram) ||
			!strings.Contains(err.Error(), "jobs.d") {
			t.Errorf("%q: %v", text, err)
		}
	}
	for _, file := range []string{"../keys", "/etc/claim.key", "a/b", ".."} {
		text := strings.Replace(claim, "claim.key", file, 1)
		_, err := ParseRequest("job", []byte(text))
		if err == nil || !strings.Contains(err.Error(), "plain file name") {
			t.Errorf("%s: %v", file, err)
		}
		mustParse(t, text)
	}
}

func TestDigestIsOfTheMeaning(t *testing.T) {
	const text = "every = \"1m\"\n[command]\nrun = [\"./x\", \"\"\"é\nb\"\"\"]\nenv = { A = \"1\", B = \"2\" }\n"
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	little, big := []byte{0xff, 0xfe}, []byte{0xfe, 0xff}
	for _, unit := range utf16.Encode([]rune(windows)) {
		little, big = append(little, byte(unit), byte(unit>>8)), append(big, byte(unit>>8), byte(unit))
	}
	want := mustParse(t, text).Digest
	for _, same := range []string{
		windows, "\ufeff" + windows, string(little), string(big), strings.ReplaceAll(text, "\n", "\r"),
		"# comment\nretries = 3\n" + text, strings.Replace(text, "1m", "60s", 1),
		strings.Replace(text, `A = "1", B = "2"`, `B='2',A='1'`, 1), text + "read = []\n[params]",
	} {
		if job, err := Parse("job", []byte(same), "/another/home"); err != nil || job.Digest != want {
			t.Errorf("%q: digest %s, want %s; %v", same, job.Digest, want, err)
		}
	}
	for _, change := range [][2]string{{"1m", "2m"}, {"./x", "./y"}, {`"2"`, `"3"`}} {
		if mustParse(t, strings.Replace(text, change[0], change[1], 1)).Digest == want {
			t.Errorf("%v does not change the digest", change)
		}
	}
}

// FuzzParse: the state takes whatever is accepted, and a refusal is one printable line.
func FuzzParse(f *testing.F) {
	seeds := []string{claim + "data.a = [1]", report, worker + "[range]", `"\u001b[31m" = 1`, "[[a.b]]\nc=1"}
	for _, text := range seeds {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		job, err := Parse("job", text, "/jobs")
		if err == nil {
			if err := job.Spec.Check(); err != nil {
				t.Fatal(err)
			}
		} else if strings.ContainsFunc(err.Error(), unicode.IsControl) {
			t.Fatalf("%q", err)
		}
	})
}
