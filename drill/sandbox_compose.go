package drill

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"roundtable/internal/child"
	"roundtable/internal/hint"
)

// Compose is the cluster of containers that docker-compose.yml describes: the managers m1, m2 and m3 on their own
// network, and a one-shot service "init" that creates their homes and the tokens.
type Compose struct {
	File    string // docker-compose.yml
	Project string // the Compose project, which names its containers, networks and volumes
	Image   string // the managers' image; it is never pulled
	Dir     string // for files copied out of the containers

	tool       []string          // docker compose, or docker-compose
	containers map[string]string // ids by service
}

// memberHome is a member's home inside its container.
const memberHome = "/var/lib/roundtable"

// services are the members in docker-compose.yml.
var services = []string{"m1", "m2", "m3"}

var errNoEngine = errors.New("drill: cannot reach the Docker engine")

// open checks for the engine, the compose tool and the image. It refuses a project that has volumes, since down would
// remove them.
func (c *Compose) open(ctx context.Context) error {
	if _, err := c.docker(ctx, "version", "--format", "{{.Server.Version}}"); err != nil {
		return fmt.Errorf("%w: %w", errNoEngine, err)
	}
	if _, err := c.docker(ctx, "image", "inspect", c.Image); err != nil {
		return fmt.Errorf("drill: image %s not found (build it with: make image): %w", c.Image, err)
	}
	c.tool = []string{"docker", "compose"}
	if _, err := c.docker(ctx, "compose", "version"); err != nil {
		c.tool = []string{"docker-compose"}
		if _, err := commandOutput(ctx, nil, "docker-compose", "version"); err != nil {
			return fmt.Errorf("drill: neither docker compose nor docker-compose is installed: %w", err)
		}
	}
	volumes, err := c.docker(ctx, "volume", "ls", "-q", "--filter", "label=com.docker.compose.project="+c.Project)
	if err != nil {
		return err
	}
	if volumes != "" {
		return hint.New("drill: the Compose project "+c.Project+" already has volumes, which the drill would remove",
			"choose another --project, or omit it")
	}
	c.containers = map[string]string{}
	return nil
}

// commandOutput runs a program and returns its stdout. An error includes its stderr.
func commandOutput(ctx context.Context, env []string, name string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	var out, errs bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &errs
	if err := child.Run(cmd, child.Options{}); err != nil { // a ^C reaches only the drill, which then cleans up
		return "", fmt.Errorf("drill: %s %s: %w: %s", name, strings.Join(args, " "), err, strings.TrimSpace(errs.String()))
	}
	return strings.TrimSpace(out.String()), nil
}

func (c *Compose) docker(ctx context.Context, args ...string) (string, error) {
	return commandOutput(ctx, nil, "docker", args...)
}

// command runs a Compose command on the project. Docker picks free ports for the APIs.
func (c *Compose) command(ctx context.Context, args ...string) (string, error) {
	env := []string{"ROUNDTABLE_IMAGE=" + c.Image, "ROUNDTABLE_PORT_1=", "ROUNDTABLE_PORT_2=", "ROUNDTABLE_PORT_3="}
	all := append(append(append([]string{}, c.tool[1:]...), "-f", c.File, "-p", c.Project), args...)
	return commandOutput(ctx, env, c.tool[0], all...)
}

// up starts all containers. Even if that fails, it records those that were created, so that their logs can be saved.
func (c *Compose) up(ctx context.Context) error {
	_, all := c.command(ctx, "up", "-d")
	for _, service := range append([]string{"init"}, services...) {
		id, err := c.command(ctx, "ps", "-a", "-q", service)
		if err == nil && id == "" {
			err = fmt.Errorf("drill: compose created no container for %s", service)
		}
		if err != nil {
			all = errors.Join(all, err)
			continue
		}
		c.containers[service] = id
	}
	return all
}

// down removes everything, including volumes.
func (c *Compose) down(ctx context.Context) error {
	_, err := c.command(ctx, "down", "-v", "--remove-orphans", "-t", "1")
	return err
}

func (c *Compose) inspect(ctx context.Context, service string) (v struct {
	RestartCount int
	State        struct {
		Status string
		Health struct{ Status string }
	}
	NetworkSettings struct {
		Ports    map[string][]struct{ HostPort string }
		Networks map[string]struct{ IPAddress netip.Addr }
	}
}, err error) {
	text, err := c.docker(ctx, "inspect", "--format", "{{json .}}", c.containers[service])
	if err == nil {
		err = json.Unmarshal([]byte(text), &v)
	}
	return v, err
}

// url is where a member's API is published on this machine; the port changes each time the container starts.
func (c *Compose) url(ctx context.Context, service string) (string, error) {
	v, err := c.inspect(ctx, service)
	if err != nil {
		return "", err
	}
	for _, p := range v.NetworkSettings.Ports["9080/tcp"] {
		return "https://" + hostPort("127.0.0.1", portNumber(p.HostPort)), nil
	}
	return "", fmt.Errorf("drill: the API of %s is not published: its container is %s", service, v.State.Status)
}

// healthy returns nil if the container's own health check succeeds.
func (c *Compose) healthy(ctx context.Context, service string) error {
	v, err := c.inspect(ctx, service)
	if err == nil && v.State.Health.Status != "healthy" {
		err = fmt.Errorf("drill: the container of %s is %s, %s",
			service, v.State.Status, cmp.Or(v.State.Health.Status, "without a health check"))
	}
	return err
}

// recreate stops and removes the containers of all members, and recreates them on the same volumes in the given order.
func (c *Compose) recreate(ctx context.Context, order []string) error {
	if _, err := c.command(ctx, append([]string{"rm", "--stop", "--force"}, order...)...); err != nil {
		return err
	}
	for _, service := range order {
		if _, err := c.command(ctx, "up", "-d", "--no-deps", service); err != nil {
			return err
		}
		id, err := c.command(ctx, "ps", "-a", "-q", service)
		if err != nil {
			return err
		}
		c.containers[service] = id
	}
	return nil
}

// address returns a member's IP address on its network.
func (c *Compose) address(ctx context.Context, service string) (netip.Addr, error) {
	v, err := c.inspect(ctx, service)
	for _, n := range v.NetworkSettings.Networks {
		return n.IPAddress, err
	}
	return netip.Addr{}, errors.Join(err, fmt.Errorf("drill: the container of %s is not on any network", service))
}

func (c *Compose) network(ctx context.Context, service string) (string, error) {
	v, err := c.inspect(ctx, service)
	if err != nil {
		return "", err
	}
	for name := range v.NetworkSettings.Networks {
		return name, nil
	}
	return "", fmt.Errorf("drill: the container of %s is not on any network", service)
}

// cut disconnects a running member from the network. The returned function reconnects it under its service name.
func (c *Compose) cut(ctx context.Context, service string) (heal func(context.Context) error, err error) {
	name, err := c.network(ctx, service)
	if err == nil {
		_, err = c.docker(ctx, "network", "disconnect", name, c.containers[service])
	}
	return func(ctx context.Context) error {
		_, err := c.docker(ctx, "network", "connect", "--alias", service, name, c.containers[service])
		return err
	}, err
}

// chain reads the chain of a member's node, whose API is reachable only inside the container.
func (c *Compose) chain(ctx context.Context, service string) ([]ChainBlock, error) {
	text, err := c.docker(ctx, "exec", c.containers[service],
		"/usr/bin/roundtable", "drill", "chain", "--node", "http://127.0.0.1:8888")
	if err != nil {
		return nil, err
	}
	var chain []ChainBlock
	if err := json.Unmarshal([]byte(text), &chain); err != nil {
		return nil, fmt.Errorf("drill: the chain of %s: %w", service, err)
	}
	return chain, nil
}

// collect copies a member's raft log and ledger (log of signed blocks) out of its container.
func (c *Compose) collect(ctx context.Context, service, home string) error {
	for _, name := range []string{"raft", ledgerFile} {
		if _, err := c.docker(ctx, "cp", c.containers[service]+":"+memberHome+"/"+name,
			filepath.Join(home, name)); err != nil {
			return err
		}
	}
	return nil
}

// logs saves every container's log in c.Dir.
func (c *Compose) logs(ctx context.Context) error {
	var all error
	for service, id := range c.containers {
		out, err := exec.CommandContext(ctx, "docker", "logs", "--timestamps", id).CombinedOutput()
		if err == nil {
			err = os.WriteFile(filepath.Join(c.Dir, service+".log"), out, 0o600)
		}
		all = errors.Join(all, err)
	}
	return all
}

// client returns a client like an operator's: it sends a token, and trusts the cluster's CA.
func (c *Compose) client(ctx context.Context) (*http.Client, error) {
	ca := filepath.Join(c.Dir, "ca.pem")
	if _, err := c.docker(ctx, "cp", c.containers["m1"]+":"+memberHome+"/tls/ca.pem", ca); err != nil {
		return nil, err
	}
	pem, err := os.ReadFile(ca)
	if err != nil {
		return nil, fmt.Errorf("drill: %w", err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS13}
	if !config.RootCAs.AppendCertsFromPEM(pem) {
		return nil, errors.New("drill: ca.pem of m1 contains no certificate")
	}
	file := filepath.Join(c.Dir, "operate.token")
	if _, err := c.docker(ctx, "cp", c.containers["init"]+":/homes/tokens/operate.token", file); err != nil {
		return nil, err
	}
	token, err := os.ReadFile(file)
	if err = errors.Join(err, os.Remove(file)); err != nil { // c.Dir may be kept, so delete the token
		return nil, fmt.Errorf("drill: %w", err)
	}
	transport := tokenTransport{strings.TrimSpace(string(token)), &http.Transport{TLSClientConfig: config}}
	return &http.Client{Timeout: 10 * time.Second, Transport: transport}, nil
}
