package support

import (
	"os"
	"slices"
	"strings"
	"testing"

	"roundtable/config"
)

func TestALongConfigINIIsReadToItsEnd(t *testing.T) {
	const secret = "Zq8-long-Template-77"
	c := config.Default()
	c.Manager.Home = t.TempDir()
	c.Node.ConfigDir = c.Manager.Home
	text := strings.Repeat("actor-blacklist = someaccount1\n", 3000) +
		"sql-password = " + secret + "\nmax-clients = 77\n"
	if err := os.WriteFile(nodeConfigFile(c), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := secretsOf(c).NodeSettings; !slices.Contains(got, secret) {
		t.Errorf("got %d secrets, want the password among them", len(got))
	}
	files := NewLog(func() *config.Config { return c }).ConfigFiles()
	if got := files[len(files)-1]; !strings.HasSuffix(got.Text, "max-clients = 77\n") {
		t.Errorf("got %d bytes of %s and the problem %q, want its last line too", len(got.Text), got.Name, got.Problem)
	}
}
