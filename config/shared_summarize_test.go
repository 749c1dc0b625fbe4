package config

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/cluster/sharedconf"
	"roundtable/test/kit"
)

func TestWhatCountsAsADifference(t *testing.T) {
	file := func(text string) string { return kit.WriteFile(t, filepath.Join(t.TempDir(), "file"), text) }
	type host struct {
		*Config
		store Repository
	}
	member := func(id string, change func(*host)) sharedconf.Member {
		h := host{Default(), Repository{
			URL: "s3://b/p?a=1&b=2", EnvFile: file("secret"), EncryptionKeyFile: file("A\nB"), KeepLast: 3,
		}}
		h.Notify.WebhookFile, h.Finalizer.KeyFile, h.LastResort.MissedRounds = file("url"), file("key"), 3
		change(&h)
		if h.store.URL != "" {
			h.Backup.Repositories = map[string]Repository{"main": h.store}
		}
		return sharedconf.Member{ID: id, Summary: SummarizeShared(h.Config), Optional: h.Manager.Witness}
	}
	const differs = "a has different settings from b and c for "
	for name, c := range map[string]struct {
		change func(*host)
		want   string
	}{
		"only the paths": {func(*host) {}, ""},
		"spelling": {func(h *host) {
			h.store.URL, h.store.EncryptionKeyFile = "s3://b/p/?b=2&a=1", file("\ufeff# ours\r\nB\r\nA\r\n")
		}, ""},
		"own credentials": {func(h *host) { h.store.EnvFile, h.Finalizer.KeyFile = "", file("mine") }, ""},
		"own rate limit":  {func(h *host) { h.store.UploadLimit = 1 }, ""},
		"a bare witness":  {func(h *host) { *h = host{Config: Default()}; h.Manager.Witness = true }, ""},
		"token":           {func(h *host) { h.Notify.WebhookFile = file("new") }, differs + "notifications"},
		"backup key":      {func(h *host) { h.store.EncryptionKeyFile = file("C") }, differs + "backup keys"},
		"last resort":     {func(h *host) { h.LastResort.MissedRounds = 9 }, differs + "the last resort"},
		"missing file":    {func(h *host) { h.store.EnvFile += "x" }, "a lacks the settings for backup credentials"},
		"declared": {func(h *host) {
			h.Notify.WebhookFile, h.Manager.OwnSettings = file("new"), []string{"notifications"}
		}, ""},
		"declared keep rules": {func(h *host) {
			h.store.KeepLast, h.Manager.OwnSettings = 1, []string{"backups"}
		}, differs + "keep rules"},
		"a new host": {
			func(h *host) { *h = host{Config: Default()} },
			"a lacks the settings for notifications, backup repositories, the finalizer's switch and the last resort",
		},
	} {
		same := func(*host) {}
		members := []sharedconf.Member{member("a", c.change), member("b", same), member("c", same), {ID: "older"}}
		if got := fmt.Sprint(sharedconf.Compare(members)); got != "["+c.want+"]" {
			t.Errorf("%s: got %s, want [%s]", name, got, c.want)
		}
	}
}

func TestPastedCharactersKeepTheDigestThatReleasesGaveThem(t *testing.T) {
	const text = "A=\u00a0secret\n\ufeffB=other"
	got, err := ReadSecret(kit.WriteFile(t, filepath.Join(t.TempDir(), "file"), text))
	if err != nil || got != text {
		t.Errorf("got %q and %v, want %q", got, err, text)
	}
}

func TestLongScriptsAreComparedToTheirEnd(t *testing.T) {
	script := strings.Repeat("#", 2*maxComparedText) + "\nexit 1"
	got, err := ReadProgram(kit.WriteFile(t, filepath.Join(t.TempDir(), "script"), script))
	if err != nil || got != script {
		t.Errorf("got %d bytes and %v, want all %d", len(got), err, len(script))
	}
}
