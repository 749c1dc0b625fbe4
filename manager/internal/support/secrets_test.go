package support

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"roundtable/config"
	"roundtable/internal/lib/redact"
	"roundtable/test/files"
)

func TestNamesAreNotLearned(t *testing.T) {
	home, c := t.TempDir(), config.Default()
	c.Manager.ID, c.Manager.Join = "wax-producer-1", []string{"wax-producer-2:9060"}
	c.Node.ConfigDir, c.Jobs.Dir, c.Notify.HeartbeatFile = home, t.TempDir(), filepath.Join(home, "heartbeat")
	c.Backup.Repositories = map[string]config.Repository{"far": {URL: "s3://wax-mainnet-backups/x"}}
	c.Cluster.OutsideAPIs = []string{"https://api.example.org", "https://api.example.com/mainnet"}
	c.Node.Args = []string{"--http-alias", "wax-public-api", "--queue-host=wax-queue-server", "--queue-login=hunter79"}
	c.Node.Env = map[string]string{
		"A": "production", "B": "wax-producer-2", "C": "wax-mainnet-backups", "D": "my-horse",
	}
	files.Write(t, nodeConfigFile(c), "agent-name = \"Best Producer\"\n")
	files.Write(t, c.Notify.HeartbeatFile, "https://monitor.example/Zq7marker/wax-producer-1")

	var r redact.Redactor
	r.Learn(secretsOf(c))
	const names = "wax-producer-1 wax-producer-2 wax-producer-3:9876 wax-producer-4 wax-mainnet-backups production " +
		`https://api.example.org mainnet wax-public-api wax-queue-server "Best Producer" indexer`
	if got := r.Redact(names); got != names {
		t.Errorf("got %q, want %q", got, names)
	}
	for secret := range strings.FieldsSeq("hunter79 my-horse Zq7marker") {
		if got := r.Redact(secret); got != redact.Hidden {
			t.Errorf("got %q, want it hidden", got)
		}
	}
}

func TestSecretsAreLearnedHoweverTheyWereSaved(t *testing.T) {
	const address, password = "https://monitor.example/Zq7marker", "hunter79"
	for form, saved := range files.AsSaved(address + "\n") {
		home, c := t.TempDir(), config.Default()
		c.Node.ConfigDir = home
		c.Jobs.Dir = t.TempDir()
		c.Notify.HeartbeatFile = files.Write(t, filepath.Join(home, "heartbeat"), saved)
		template := files.AsSaved("queue-password = " + password + "\n")[form]
		c.Node.ConfigTemplate = files.Write(t, filepath.Join(home, "nodeos.ini"), template)

		var r redact.Redactor
		r.Learn(secretsOf(c))
		for _, secret := range []string{address, password} {
			if got := r.Redact(secret); got != redact.Hidden {
				t.Errorf("%s: got %q, want it hidden", form, got)
			}
		}
	}
}

func TestSecretsInTheEnvironmentAreFoundByTheSameNamesAsInScripts(t *testing.T) {
	c := config.Default()
	c.Manager.Home = t.TempDir()
	for name, v := range map[string]struct {
		value  string
		secret bool
	}{
		"WALLET_PASSPHRASE":      {"Correct-Horse-Battery", true},
		"CHAT_WEBHOOK_URL":       {"https://chat.example/T0001/Xy7pQ2mN9vLk", true},
		"REGISTRY_AUTH":          {"dXNlcjpodW50ZXIy99", true},
		"ROUNDTABLE_READER_AUTH": {"False", false},
	} {
		t.Setenv(name, v.value)
		if got := slices.Contains(secretsOf(c), v.value); got != v.secret {
			t.Errorf("%s is a secret: got %t, want %t", name, got, v.secret)
		}
	}
}
