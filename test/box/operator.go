package box

import (
	"context"
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/drill"
	"roundtable/internal/security"
	"roundtable/test/kit"
)

// Command runs the program like an operator and returns its output.
func (b *Box) Command(args ...string) (string, error) {
	b.T.Helper()
	ctx, cancel := context.WithTimeout(b.T.Context(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(b.programs, "roundtable"), args...)
	cmd.Env = append(os.Environ(), "ROUNDTABLE_SERVER=", "ROUNDTABLE_TOKEN=", "XDG_CONFIG_HOME="+b.Dir)
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("roundtable %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), err
}

// Direct returns a client that sends each request once, to one member.
func (b *Box) Direct(c client.Config) *client.Client {
	b.T.Helper()
	c.Direct, c.Timeout = true, 10*time.Second
	direct, err := client.New(c)
	Must(b.T, err)
	b.T.Cleanup(direct.Close)
	return direct
}

// StatusOf sends a request to a member with a token, or without one, and returns the response's status.
func (b *Box) StatusOf(m *drill.Member, token, method, path, body string) int {
	b.T.Helper()
	c := b.Direct(client.Config{Servers: []string{m.API}, Token: token, TLS: Trusting(CertificateOf(b.T, b.Members[2]), nil)})
	a, err := c.Do(b.T.Context(), method, path, []byte(body))
	Must(b.T, err)
	return a.Status
}

// CertificateOf loads a member's certificate from its files.
func CertificateOf(t *testing.T, m *drill.Member) *security.CertManager {
	t.Helper()
	k, err := security.Open(security.Config{Files: m.Files(), Member: m.ID})
	Must(t, err)
	return k
}

// Trusting verifies the server like a member, and presents another certificate; nil: none.
func Trusting(member, shown *security.CertManager) *tls.Config {
	c := member.Client("")
	c.GetClientCertificate = nil
	if shown != nil {
		c.GetClientCertificate = shown.Client("").GetClientCertificate
	}
	return c
}

// Configured returns the value of a key in a member's config.toml.
func Configured(t *testing.T, m *drill.Member, key string) string {
	t.Helper()
	text := ReadConfig(t, m)
	found := regexp.MustCompile(`(?m)^` + key + ` = "(.*)"$`).FindStringSubmatch(text)
	if found == nil {
		t.Fatalf("no %s in %s", key, text)
	}
	return found[1]
}

// CoreLimit returns a process's soft and hard limits for core dumps.
func CoreLimit(t *testing.T, pid int) string {
	t.Helper()
	limits := kit.ReadFile(t, filepath.Join("/proc", strconv.Itoa(pid), "limits"))
	for line := range strings.Lines(limits) {
		if rest, ok := strings.CutPrefix(line, "Max core file size"); ok {
			f := strings.Fields(rest)
			return f[0] + " " + f[1]
		}
	}
	t.Fatalf("no limit of core dumps: %s", limits)
	return ""
}
