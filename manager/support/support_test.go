package support

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/api/wire"
	"roundtable/config"
	"roundtable/internal/logkey"
	"roundtable/internal/private"
	"roundtable/internal/security"
)

func newLog(c *config.Config) (*Log, *slog.Logger) {
	l := NewLog(func() *config.Config { return c })
	return l, slog.New(l.Handler(slog.NewTextHandler(new(strings.Builder), nil)))
}

func saveNow(l *Log, home string) { saveAfter(l, home, 0) }

func saveAfter(l *Log, home string, after int64) {
	ended, end := context.WithCancel(context.Background())
	end()
	l.Save(ended, home, after)
}

func TestNoPlantedSecretIsShown(t *testing.T) {
	home, c := t.TempDir(), config.Default()
	var planted []string
	plant := func(secret string) string {
		planted = append(planted, secret)
		return secret
	}
	random := func() string { return plant(fmt.Sprintf("Planted%dSecret", len(planted))) }
	write := func(name, text string) string {
		file := filepath.Join(home, name)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return file
	}
	for i, file := range []*string{
		&c.Signer.KeyFile, &c.Finalizer.KeyFile, &c.LastResort.KeyFile, &c.TLS.GossipKey, &c.Upgrade.TokenFile,
	} {
		*file = write(fmt.Sprint("key", i), random()+"\n")
	}
	for i, file := range []*string{&c.TLS.Key, &c.TLS.CAKey, &c.Reader.Key} {
		*file = write(fmt.Sprint("pem", i), "-----BEGIN PRIVATE KEY-----\n"+random()+"\n-----END PRIVATE KEY-----\n")
	}
	c.Notify.WebhookFile = write("webhook", plant("https://chat.example/botZq7marker/send?chat_id=-100123"))
	c.Notify.HeartbeatFile = write("heartbeat", plant("https://monitor.example/heartbeat/Kp3marker"))
	google := write("google.json", `{"private_key": "-----BEGIN PRIVATE KEY-----\n`+random()+`\n"}`)
	c.Backup.Repositories = map[string]config.Repository{"far": {
		URL: "azblob://container?" + plant("sig=Xy7marker"), EncryptionKeyFile: write("age", random()),
		EnvFile: write("env", "AWS_SECRET_ACCESS_KEY='"+plant("sh0rt!x")+"'\nGOOGLE_APPLICATION_CREDENTIALS="+google+"\n"),
	}}
	c.Reader.EnvFile = write("reader.env", `AZURE_STORAGE_CONNECTION_STRING="AccountName=a;AccountKey=`+random()+`"`)
	t.Setenv("AWS_SESSION_TOKEN", random())
	c.Signer.URL = "https://user:" + random() + "@signer.example"
	c.Upgrade.Source = "https://" + random() + "@releases.example/{tag}"
	c.Bootstrap.Snapshot = "https://snapshots.example/latest?" + plant("token=Rt5marker")
	c.LastResort.APIs = []string{"https://me:" + random() + "@api.example/"}
	hidden := random()
	c.Node.Env = map[string]string{"ANY": hidden}
	c.Node.Args = []string{"--peer-private-key", hidden, "--new-option=" + hidden}
	c.Node.ConfigDir = home
	write("config.ini", "max-clients = 25\nsignature-provider = "+hidden+"\npeer-private-key = "+hidden+"\n")

	l, log := newLog(c)
	HideSecrets(l.settings)
	for _, secret := range planted {
		if secret != hidden { // the node's pipeline masks that one
			log.Warn("saw "+secret, logkey.Err, fmt.Errorf("with %s", secret))
			private.NewOutput(secret).Log(log, slog.LevelInfo, "a hook printed")
		}
	}
	token, _, _ := security.NewToken()
	invite, _, _ := security.NewInvite()
	base58 := func(letter string) string { return plant(strings.Repeat(letter, 49)) }
	for _, unknown := range []string{ // in no file of this member
		"5K" + base58("a"), "PVT_K1_" + base58("b"), "PVT_R1_" + base58("c"), "PUB_BLS_x=KEY:PVT_BLS_" + base58("d"),
		"PW5" + base58("e"), "AGE-SECRET-KEY-PQ-1" + base58("F"), plant(token), plant(invite), "rtj1_" + random(),
		"-----BEGIN EC PRIVATE KEY-----\n" + random(), "s3://u:" + random() + "@b", "https://b/c?sig=" + random(),
		"Non-default options: x = " + random(), "the argument ('" + random() + "') is invalid",
		plant("\x1b"), plant("\u202e"),
	} {
		log.With(logkey.Part, "nodeos").Error("saw " + unknown + " there")
	}
	overlay := l.optionsFile("overlay.ini", "agent-name = "+random()+" # "+random(), nil)
	saveNow(l, home)
	saved, err := os.ReadFile(savedFile(home))
	if err != nil {
		t.Fatal(err)
	}
	shown := fmt.Sprint(l.Page(Query{}), l.ConfigFiles(), overlay, string(saved))
	for _, secret := range planted {
		if escaped, _ := json.Marshal(secret); strings.Contains(shown, secret) ||
			strings.Contains(shown, string(escaped[1:len(escaped)-1])) {
			t.Errorf("%q is shown", secret)
		}
	}
	for _, harmless := range []string{"saw ***", "max-clients = 25", "signer.example", "lease.slots = 4", "s3://***@b"} {
		if !strings.Contains(shown, harmless) {
			t.Errorf("%q is not shown", harmless)
		}
	}
}

func TestPrivateOutputIsSavedButNotForwarded(t *testing.T) {
	home := t.TempDir()
	var journal strings.Builder
	l := NewLog(config.Default)
	log := slog.New(l.Handler(slog.NewTextHandler(&journal, nil)))
	private.NewOutput("first\nsecond").Log(log, slog.LevelError, "a hook printed", "hook", "/bin/page")
	if journal.Len() > 0 {
		t.Errorf("the journal got %q, want nothing", journal.String())
	}
	saveNow(l, home)
	if info, err := os.Stat(savedFile(home)); err != nil || info.Mode().Perm() != 0o600 {
		t.Fatalf("got %v, %v, want a file of mode 0600", info, err)
	}

	l = NewLog(config.Default)
	if _, err := l.Load(home); err != nil {
		t.Fatal(err)
	}
	got := l.Page(Query{}).Lines
	if len(got) != 1 || got[0].Output != "first\nsecond" || got[0].Fields != "hook=/bin/page" {
		t.Errorf("got %+v, want one line with the output in a field of its own", got)
	}
}

func TestAFloodCostsASlowReaderOnlyTheLinesOfNodeos(t *testing.T) {
	l, log := newLog(config.Default())
	log.Info("first")
	position := l.Page(Query{}).Next
	log.Warn("second")
	for range 3 * maxClassBytes / 1000 {
		log.With(logkey.Part, "nodeos").Info(strings.Repeat("x", 1000))
	}
	if n := len(l.lines); n > maxClassBytes/1000 {
		t.Errorf("%d lines are kept", n)
	}
	if p := l.rawPage(Query{After: position}); !p.Gap || p.Next >= p.Newest {
		t.Errorf("gap %v, next %d of %d", p.Gap, p.Next, p.Newest)
	}
	for _, q := range []Query{
		{After: position, Source: wire.SourceManager}, {Level: "warn"}, {Last: 1, Source: "manager"},
	} {
		if p := l.Page(q); p.Gap || len(p.Lines) != 1 || p.Lines[0].Message != "second" {
			t.Errorf("%+v: %+v", q, p)
		}
	}
}

func TestAPositionSurvivesARestart(t *testing.T) {
	home := t.TempDir()
	l, log := newLog(config.Default())
	log.Info("seen")
	position := l.Page(Query{}).Next
	log.Info("stopping", "reason", "a signal")
	saveNow(l, home)

	l, log = newLog(config.Default())
	log.Info("starting")
	if _, err := l.Load(home); err != nil {
		t.Fatal(err)
	}
	got := l.Page(Query{After: position}).Lines
	if len(got) != 2 || got[0].Fields != `reason="a signal"` || got[1].Message != "starting" {
		t.Errorf("%+v", got)
	}
}
