package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"roundtable/api/wire"
	"roundtable/backup/store"
	"roundtable/cmd/roundtable/exit"
	"roundtable/config"
	"roundtable/manager"
	"roundtable/node/gate"
	"roundtable/node/update"
	"roundtable/test/kit"
)

// savedForm is a file as a user may save it. With a cause, it may be refused, by a message that names the cause.
type savedForm struct{ name, text, cause string }

// savedForms returns the forms of a sample. Each | in it marks a place for a pasted character.
func savedForms(sample string) (forms []savedForm) {
	clean := strings.ReplaceAll(sample, "|", "")
	for name, text := range kit.AsSaved(clean) {
		forms = append(forms, savedForm{name, text, ""})
	}
	forms = append(forms,
		savedForm{"a comment in Latin-1", "# Z\xfcrich\n" + clean + "# caf\xe9", ""},
		savedForm{"a pasted comment", "# “it’s”\u00a0– so\n" + clean, ""},
		savedForm{"CR", strings.ReplaceAll("# first\n"+clean, "\n", "\r"), "U+000D"},
		savedForm{"UTF-16 without a mark", strings.Join(strings.Split(clean, ""), "\x00") + "\x00", "UTF-16"},
	)
	if strings.Contains(clean, "-") {
		forms = append(forms, savedForm{"a dash", strings.Replace(clean, "-", "–", 1), "U+2013"})
	}
	others := []string{"\u200b", "“", "\xa0", "\u202f", "\u00ad", "’", "\u200e", "\ufeff"}
	parts := strings.Split(sample, "|")
	for place := 1; place < len(parts); place++ {
		characters := append([]string{"\u00a0"}, others...)
		if testing.Short() {
			characters = []string{"\u00a0", others[place%len(others)]}
		}
		for _, character := range characters {
			cause := "UTF-8"
			if r, _ := utf8.DecodeRuneInString(character); r != utf8.RuneError {
				cause = fmt.Sprintf("%U", r)
			}
			text := strings.Join(parts[:place], "") + character + strings.Join(parts[place:], "")
			forms = append(forms, savedForm{fmt.Sprintf("%+q at place %d", character, place), text, cause})
		}
	}
	return forms
}

func TestSavedFilesGiveTheCleanResultOrTheCause(t *testing.T) {
	key := newKey(t).Export()
	start := func(c *config.Config) (any, error) {
		preview, err := update.PreviewStart(c)
		return []any{preview.Config, preview.Program.Path, preview.Program.Args}, err
	}
	for name, tc := range map[string]struct {
		sample  func(p *patient) string
		meaning func(c *config.Config) (any, error)
	}{
		"config.toml": {
			func(p *patient) string {
				return p.config() + "|[upgrade]|\n|min_ready| =| \"|2m|\"|\nsource = \"|https://example.org/v|\"\n" +
					"[public_api]\nlisten = \"|127.0.0.1:9999|\"\n[backup]\nscratch = \"|scratch|\"\n"
			},
			func(c *config.Config) (any, error) {
				return []any{c.Upgrade.MinReady, c.Upgrade.Source, c.PublicAPI.Listen, c.Backup.Scratch}, nil
			},
		},
		"nodeos.ini": {
			func(*patient) string {
				return "|p2p-peer-address| = |peer.|example.org:9876|\n|\nmax-clients = |9|\nsnapshots-dir = |snaps|\n"
			},
			start,
		},
		"versions/genesis/run.toml": {
			func(p *patient) string {
				return "|[node]|\n|binary| =| \"|" + p.home + "/nodeos|\"|\nargs = [\"|--p2p-peer-address|\",| \"|a:1|\"]\n"
			},
			start,
		},
		"jobs.d/report.toml": {
			func(*patient) string {
				return "|every| =| \"|5m|\"|\nmember = \"|m1|\"\n|[command]\nrun = [\"|/bin/true|\"]\nallow_unconfined = true|\n"
			},
			func(c *config.Config) (any, error) {
				verdicts := manager.CheckJobs(t.Context(), c, nil, nil, nil)
				for _, v := range verdicts {
					if v.Problem != "" {
						return nil, fmt.Errorf("%s", v.Problem)
					}
				}
				return verdicts, nil
			},
		},
		"s3.env": {
			func(p *patient) string {
				p.add("[backup.repositories.main]\nurl = \"s3://bucket/x?region=r\"\nenv_file = \"s3.env\"")
				return "|export |AWS_ACCESS|_KEY_ID|=|id|\nAWS_SECRET_ACCESS_KEY=|\"|S3cret|\"|\n"
			},
			func(c *config.Config) (any, error) { return store.ReadEnv(c.Backup.Repositories["main"].EnvFile) },
		},
		"keys": {
			func(*patient) string { return "|" + key[:20] + "|" + key[20:] + "|\n|\n" },
			func(c *config.Config) (any, error) {
				keys, err := gate.ParseKeys([]byte(readFile(t, c.Signer.KeyFile)))
				if err != nil {
					return nil, err
				}
				return []any{len(keys), keys[0].Public()}, nil
			},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := newPatient(t)
			p.write("config.toml", strings.ReplaceAll(p.config(), "|", "/"))
			read := func(text string) (meaning, refusal string) {
				p.write(name, text)
				if code, out, errs := command("config", "check", "--home", p.home); code != exit.OK {
					return "", out + errs
				}
				c, err := loadConfig(p.home)
				must(t, err)
				value, err := tc.meaning(c)
				if err != nil {
					return "", err.Error()
				}
				return fmt.Sprint(value), ""
			}
			sample := tc.sample(p)
			want, refusal := read(strings.ReplaceAll(sample, "|", ""))
			if refusal != "" {
				t.Fatal(refusal)
			}
			forms := savedForms(sample)
			refused := 0
			for _, form := range forms {
				got, refusal := read(form.text)
				switch {
				case refusal == "" && got != want:
					t.Errorf("%s: misread as %+q, want %q", form.name, got, want)
				case refusal == "":
				case strings.Contains(refusal, "S3cret") || strings.Contains(refusal, key[20:]):
					t.Errorf("%s: the refusal shows a secret: %s", form.name, refusal)
				case form.cause == "" || !strings.Contains(refusal, form.cause):
					t.Errorf("%s: refused without the cause %q: %s", form.name, form.cause, refusal)
				default:
					refused++
				}
			}
			t.Logf("%d forms, %d of them refused with the cause", len(forms), refused)
		})
	}
}

func TestAnOverlayIsSentCleanOrRefusedWithTheCause(t *testing.T) {
	for saved, want := range map[string]struct{ sent, refusal string }{
		"agent-name = Zürich\u00a0“BP”\r\n":   {sent: "agent-name = Zürich\u00a0“BP”\n"},
		"# Z\xfcrich\rmax-clients = 9\r":      {sent: "# Z?rich\nmax-clients = 9\n"},
		"p2p-peer-address =\u00a0a:1\u200b\n": {sent: "p2p-peer-address = a:1\n"},
		"\nagent-name = Z\xfcrich BP\r\n":     {refusal: "line 2: it has the byte 0xFC, which is not UTF-8"},
		"p2p-peer-address = a–b.example:1\n":  {refusal: "line 1: it has U+2013 (en dash)"},
	} {
		f := newFakeAPI(t)
		f.on("PATCH /cluster/config", wire.ConfigSet{Index: 1})
		code, _, errs := commandWithInput(saved, "config", "set", "--overlay", "-", "--server", f.URL)
		sent := ""
		for i, r := range f.requests {
			if r.Method == http.MethodPatch {
				var patch wire.ConfigPatch
				must(t, json.Unmarshal([]byte(f.bodies[i]), &patch))
				sent = *patch.Overlay
			}
		}
		if sent != want.sent || (code == exit.OK) != (want.refusal == "") || !strings.Contains(errs, want.refusal) {
			t.Errorf("%+q: sent %+q, exit %d: %s", saved, sent, code, errs)
		}
	}
}

func TestAListOfSnapshotsMayBeSavedOrPastedInAnyForm(t *testing.T) {
	const list = "https://example.org/snap-100000.bin|\n|https://example.org/snap-200000.bin|\n"
	want := mustRun(t, append([]string{"reader", "plan"}, strings.Fields(strings.ReplaceAll(list, "|", ""))...)...)
	for _, form := range savedForms(list) {
		code, got, errs := commandWithInput(form.text, "reader", "plan", "-")
		namesCause := code != exit.OK && form.cause != "" && strings.Contains(errs, form.cause)
		if !namesCause && (code != exit.OK || got != want) {
			t.Errorf("%s: exit %d: %s%s", form.name, code, got, errs)
		}
	}
}
