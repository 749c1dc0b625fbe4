package support

import (
	"path/filepath"
	"slices"
	"testing"

	"roundtable/config"
	"roundtable/internal/redact"
	"roundtable/test/kit"
)

func TestOnlyCredentialsAreHiddenInOurOwnSentences(t *testing.T) {
	home, c := t.TempDir(), config.Default()
	c.Node.ConfigDir, c.Notify.HeartbeatFile = home, filepath.Join(home, "heartbeat")
	envFile := kit.WriteFile(t, filepath.Join(home, "far.env"),
		"AWS_REGION=ap-southeast-2\nexport AWS_SECRET_ACCESS_KEY='battery staple'\n")
	const store = "s3://wax-mainnet-backups/x?region=ap-southeast-2"
	c.Backup.Repositories = map[string]config.Repository{"far": {URL: store, EnvFile: envFile}}
	c.Cluster.OutsideAPIs = []string{"https://me:swordfish@api.example.org", "https://example.com/mainnet?key=my-horse"}
	c.Node.Args = []string{"--queue-host=wax-queue-server"}
	c.Node.Env = map[string]string{"A": "production"}
	kit.WriteFile(t, c.Notify.HeartbeatFile, "https://monitor.example/Zq7marker/wax-producer-1")
	t.Setenv("AWS_SESSION_TOKEN", "9aa3d95b3bc4")

	var r redact.Redactor
	r.Learn(secretsOf(c).Own)
	const names = "wax-producer-1 wax-mainnet-backups region=ap-southeast-2 production mainnet wax-queue-server"
	if got := r.Redact(names); got != names {
		t.Errorf("got %q, want %q", got, names)
	}
	for _, secret := range []string{"battery staple", "swordfish", "key=my-horse", "9aa3d95b3bc4"} {
		if got := r.Redact(secret); got != redact.Hidden {
			t.Errorf("got %q, want it hidden", got)
		}
	}
}

func TestSecretNodeSettings(t *testing.T) {
	c := config.Default()
	c.Manager.Home, c.Node.ConfigDir = t.TempDir(), t.TempDir()
	c.Node.Args = []string{"--http-alias", "wax-public-api", "--queue-login=hunter79", "--queue-size=1000000"}
	c.Node.Env = map[string]string{"ANY": "my-horse"}
	kit.WriteFile(t, nodeConfigFile(c), "agent-name = \"Best Producer\"\npeer-private-key = \"swordfish\"\n")
	got := slices.Sorted(slices.Values(secretsOf(c).NodeSettings))
	if want := []string{"hunter79", "my-horse", "swordfish"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSecretsAreLearnedHoweverTheyWereSaved(t *testing.T) {
	const address, password = "https://monitor.example/Zq7marker", "hunter79"
	for form, saved := range kit.AsSaved(address + "\n") {
		home, c := t.TempDir(), config.Default()
		c.Node.ConfigDir = home
		c.Notify.HeartbeatFile = kit.WriteFile(t, filepath.Join(home, "heartbeat"), saved)
		template := kit.AsSaved("queue-password = " + password + "\n")[form]
		c.Node.ConfigTemplate = kit.WriteFile(t, filepath.Join(home, "nodeos.ini"), template)

		var r redact.Redactor
		r.Learn(secretsOf(c).Own)
		r.Learn(secretsOf(c).NodeSettings)
		for _, secret := range []string{address, password} {
			if got := r.Redact(secret); got != redact.Hidden {
				t.Errorf("%s: got %q, want it hidden", form, got)
			}
		}
	}
}
