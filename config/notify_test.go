package config

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"roundtable/test/kit"
)

// TestReceivers: what is wrong with the files of [notify] is told with a hint and without the URL, and keeps no manager from starting.
func TestReceivers(t *testing.T) {
	const secret = "s3cr3t-t0k3n"
	for name, tc := range map[string]struct {
		keys, url string
		mode      os.FileMode
		want      string // in the error of CheckReceivers; "": none
	}{
		"slack": {`format = "slack"`, "https://hooks.slack.com/services/" + secret, 0o600, ""},
		"telegram": {`format = "telegram"`, "https://api.telegram.org/bot1:" + secret + "/sendMessage?chat_id=-1",
			0o600, ""},
		"a local server":    {`format = "ntfy"`, "http://127.0.0.1:8080/" + secret, 0o600, ""},
		"a private network": {"", "http://10.1.2.3/" + secret, 0o600, ""},
		"without a chat": {`format = "telegram"`, "https://api.telegram.org/bot1:" + secret + "/sendMessage", 0o600,
			"the URL has no chat_id"},
		"without a topic":      {`format = "ntfy"`, "https://ntfy.sh/", 0o600, "the URL has no topic"},
		"readable by others":   {"", "https://example.org/" + secret, 0o644, "others may read"},
		"without protection":   {"", "http://example.org/" + secret, 0o600, "anybody on the network path could read the secret"},
		"two lines":            {"", "https://example.org/" + secret + "\nhttps://example.org/b", 0o600, "more than a URL"},
		"no URL":               {"", secret, 0o600, "no https:// URL"},
		"another scheme":       {"", "file:///" + secret, 0o600, "no https:// URL"},
		"an escape that is no": {"", "https://example.org/%zz" + secret, 0o600, "no https:// URL"},
		"empty":                {"", "", 0o600, "the file is empty"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := home(t, good)
			kit.WriteFileMode(t, filepath.Join(dir, "config.toml"), good+"[notify]\nwebhook_file = \"webhook\"\n"+tc.keys+"\n", 0o644)
			kit.WriteFileMode(t, filepath.Join(dir, "webhook"), tc.url+"\n", tc.mode)
			c, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			err = c.CheckReceivers()
			if tc.want == "" {
				if err != nil {
					t.Error(err)
				}
				return
			}
			if found := Problems(err); len(found) != 1 || !strings.Contains(err.Error(), tc.want) || found[0].Hint == "" || strings.Contains(err.Error()+found[0].Hint, secret) {
				t.Errorf("%v", err)
			}
		})
	}
}

// TestExamples: each format in docs/monitoring.md is accepted with the URL beside it.
func TestExamples(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "docs", "monitoring.md"))
	if err != nil {
		t.Fatal(err)
	}
	examples := regexp.MustCompile("(?m)^\\| `([a-z]+)` \\| `(http[^`]+)` \\|").FindAllSubmatch(page, -1)
	if len(examples) != 4 {
		t.Fatalf("%d examples, not one for each chat", len(examples))
	}
	for _, e := range examples {
		dir := home(t, good+"[notify]\nwebhook_file = \"webhook\"\nformat = \""+string(e[1])+"\"\n")
		kit.WriteFileMode(t, filepath.Join(dir, "webhook"), string(e[2]), 0o600)
		c, err := Load(filepath.Join(dir, "config.toml"), nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.CheckReceivers(); err != nil || !c.Notify.Active() {
			t.Errorf("%s %s: %v", e[1], e[2], err)
		}
	}
}

func TestWherePlainHTTPIsAllowed(t *testing.T) {
	for host, want := range map[string]bool{
		"100.101.102.103": true, "kuma.monitoring.svc": true, "kuma.monitoring.svc.cluster.local.": true,
		"kuma.tail1234.ts.net": true, "kuma": true, "fd7a:115c:a1e0::1": true,
		"100.128.0.1": false, "kuma.svc.example.com": false, "hosts.net": false, "2001:db8::1": false,
	} {
		if got := isPrivateHost(host); got != want {
			t.Errorf("isPrivateHost(%s) = %t, want %t", host, got, want)
		}
	}
}

func TestAURLUnderTheWrongKeyIsNotPrinted(t *testing.T) {
	for _, key := range []string{"format", "heartbeat_interval"} {
		c, err := Parse("config.toml", []byte("[notify]\n"+key+` = "https://chat.example.org/hunter2"`), nil, nil)
		if err == nil {
			err = c.Finish()
		}
		if err == nil || !strings.Contains(err.Error(), "notify."+key) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want an error that names notify.%s without its value", err, key)
		}
	}
}
