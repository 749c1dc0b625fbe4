package episodes

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"roundtable/config"
	"roundtable/drill"
	"roundtable/internal/durable"
	"roundtable/internal/proc"
	"roundtable/test/box"
	"roundtable/test/kit"
)

func configFile(m *drill.Member) string { return filepath.Join(m.Home, "config.toml") }
func tokenDir(m *drill.Member) string   { return filepath.Join(m.Home, "tokens") }

// undoInit deletes the files that the sandbox has written in place of init.
func (c *powerCluster) undoInit(m *drill.Member) {
	c.configs[m] = box.ReadConfig(c.T, m)
	for _, name := range []string{"config.toml", "tls", "tokens.json", "found"} {
		box.Must(c.T, os.RemoveAll(filepath.Join(m.Home, name)))
	}
}

var joinString = regexp.MustCompile(`rtj1_\S+`)

// initArgs returns the command that creates a member's home. It invites the member, unless that is the founder.
func (c *powerCluster) initArgs(m *drill.Member) []string {
	args := []string{"init", "--home", m.Home, "--advertise", "127.0.0.1"}
	for _, key := range []string{"api", "raft", "gossip"} {
		address := regexp.MustCompile(`(?m)^` + key + ` = "(.*)"`).FindStringSubmatch(c.configs[m])[1]
		args = append(args, "--"+key, address)
	}
	switch {
	case !c.hasNode(m):
		args = append(args, "--witness")
	case m.Firehose() != "":
		args = append(args, "--reader")
	default:
		args = append(args, "--key-file", c.KeyFile())
	}
	if c.hasNode(m) {
		args = append(args, "--nodeos", filepath.Join(built, drill.StandIn)) // init only tries it out
	}
	founder := c.Members[0]
	if m == founder {
		return append(args, "--id", m.ID, "--cluster", "sandbox", "--producers", c.Producer, "--token-dir", tokenDir(m))
	}
	invitation := c.run("members", "add", m.ID, "--home", founder.Home)
	return append(args, "--join", joinString.FindString(invitation))
}

// cutInit cuts a host's power during init, or just after it. An init that has not finished is repeated as typed.
func (c *powerCluster) cutInit(m *drill.Member) {
	t := c.T
	args := c.initArgs(m)
	what, mostFiles := "a join", 12
	if m == c.Members[0] {
		what, mostFiles = "init", 18
	}
	// init writes its files within milliseconds, so they are a better measure of its progress than the time.
	newFiles := 1 + c.random.IntN(mostFiles)
	enough := countFiles(m.Home) + newFiles
	var output bytes.Buffer
	cmd := c.command(args...)
	cmd.Stdout = &output
	cmd.Stderr = &output
	box.Must(t, cmd.Start())
	for began := time.Now(); countFiles(m.Home) < enough && time.Since(began) < powerPatience; {
		alive, err := proc.Default.Alive(cmd.Process.Pid)
		box.Must(t, err)
		if !alive {
			break
		}
		time.Sleep(100 * time.Microsecond)
	}
	c.cut(fmt.Sprintf("%s, at file %d", what, newFiles), m, cmd.Process.Pid)

	result := "it had finished"
	err := cmd.Wait()
	if cmd.ProcessState.ExitCode() > 0 {
		t.Fatalf("init failed before the cut: %v\n%s", err, &output)
	}
	if err != nil {
		result = "it was repeated"
		out, err := c.command(args...).CombinedOutput()
		if err != nil && !strings.Contains(string(out), "is a manager's home already") {
			t.Fatalf("the second init failed: %v\n%s", err, out)
		}
	}
	if _, err := config.Load(configFile(m), nil, nil); err != nil {
		t.Fatalf("the home that init has left: %v", err)
	}
	box.Must(t, durable.Write(configFile(m), []byte(c.configs[m])))
	if m == c.Members[0] {
		c.useCredentialsOf(m)
	}
	c.survived(result)
}

// countFiles counts the files and folders below dir, while they come and go.
func countFiles(dir string) (count int) {
	_ = filepath.WalkDir(dir, func(string, fs.DirEntry, error) error { // the function returns no error
		count++
		return nil
	})
	return count
}

// useCredentialsOf gives the sandbox's client the CA and the admin token that init has written.
func (c *powerCluster) useCredentialsOf(founder *drill.Member) {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(kit.ReadFile(c.T, founder.Files().CA)))
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS13}}
	c.T.Cleanup(transport.CloseIdleConnections)
	token := strings.TrimSpace(kit.ReadFile(c.T, filepath.Join(tokenDir(founder), "admin.token")))
	founder.Client().Transport = tokenTransport{transport, token} // all members share this client
}

type tokenTransport struct {
	*http.Transport
	token string
}

func (t tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.URL.Scheme == "https" {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+t.token)
	}
	return t.Transport.RoundTrip(r)
}

// cutFirstStart cuts the power while a member founds or enters the cluster, or within its node's first seconds.
func (c *powerCluster) cutFirstStart(m *drill.Member) {
	box.Must(c.T, c.StartMember(m))
	c.started = append(c.started, m)
	delay := c.upTo(time.Second << c.random.IntN(5))
	time.Sleep(delay)
	victim := m
	if len(c.started) > 1 && c.random.IntN(3) == 0 {
		victim = nil
	}
	c.boot(c.cut(fmt.Sprintf("the first start of %s, after %v", m.ID, delay.Round(time.Millisecond)), victim))
	c.survived("it has started")
}
