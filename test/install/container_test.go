package install

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/test/kit"
)

// imageKey is nodeos' public development key.
const imageKey = "5KQwrPbwdL6PhXujxW37FSSQZ1JiwsST4cqQzDeyXtP79zkvFD3"

// imageConfig is a config.ini as images have it: every port listens on all interfaces.
const imageConfig = `http-server-address = 0.0.0.0:8888
p2p-listen-endpoint = 0.0.0.0:9876
state-history-endpoint = 0.0.0.0:8080
http-validate-host = false
chain-state-db-size-mb = 256
resource-monitor-not-shutdown-on-threshold-exceeded = true
enable-stale-production = true
producer-name = eosio
signature-provider = EOS6MRyAjQq8ud7hVNYcfnVPJqcVpscN5So8BhtHuGYqET5GDW5CV=KEY:` + imageKey + `
plugin = eosio::chain_api_plugin
plugin = eosio::producer_api_plugin
plugin = eosio::state_history_plugin
`

// dockerNode is a producer in a container of this machine's Docker, and the manager that takes it over.
type dockerNode struct {
	t             *testing.T
	name          string // of the container, its image, its volume and its network
	dir, programs string
	api, history  string   // where they are published; the p2p port is not
	env           []string // added for roundtable
}

// TestAContainerIsAttachedRecreatedAndDetached uses a real engine, with the data in a volume.
func TestAContainerIsAttachedRecreatedAndDetached(t *testing.T) {
	n := newDockerNode(t)
	n.create()
	must(t, "docker", "start", n.name)
	n.produces("the container")

	plan := n.attach()
	for _, want := range []string{
		"in the volume " + n.name, "network " + n.name, "state-history-endpoint: " + n.history, "0.0.0.0:9876 was not published",
		"/v1/producer/pause",
	} {
		if !strings.Contains(plan, want) {
			t.Errorf("want %q in the plan:\n%s", want, plan)
		}
	}
	n.produces("the manager's node")
	if got := n.inspect("{{.State.Running}} {{.HostConfig.RestartPolicy.Name}}"); got != "false no" {
		t.Errorf("after attach: got the container's state and policy %q, want a stopped one without a policy", got)
	}
	config, err := os.ReadFile(filepath.Join(n.home(), "node/config/config.ini"))
	if err != nil || strings.Contains(string(config), "0.0.0.0") {
		t.Errorf("got %v and this config.ini, want one that listens on loopback only:\n%s", err, config)
	}

	if strings.Contains(n.log(), "was reversed") {
		t.Errorf("the manager warns of its own orders:\n%s", n.log())
	}
	if _, err := n.post("/v1/producer/pause"); err != nil {
		t.Fatal(err)
	}
	kit.AwaitTrue(t, 20*time.Second, "a warning of the pause", func() bool {
		return strings.Contains(n.log(), "an outside pause was reversed")
	})

	must(t, "docker", "rm", n.name)
	earlier := len(n.log())
	out, err := n.roundtable("detach", "--yes", "--home", n.home())
	if err == nil || !strings.Contains(out, "no longer exists") {
		t.Fatalf("detach without the container: got %v, want a refusal that says so:\n%s", err, out)
	}
	if log := n.log()[earlier:]; strings.Contains(log, "production yielded") || strings.Contains(log, "node ended") {
		t.Fatalf("the refused detach has stopped production:\n%s", log)
	}

	n.create()
	if _, err := command(t, time.Minute, "docker", "start", n.name); err == nil { // as `compose up` would
		t.Fatal("the container has started, although the manager's node should have its ports")
	}
	if out, err := n.roundtable("detach", "--yes", "--home", n.home()); err != nil {
		t.Fatalf("detach to the recreated container: %v\n%s", err, out)
	}
	n.produces("the recreated container")
	if got := n.inspect("{{.State.Running}} {{.HostConfig.RestartPolicy.Name}}"); got != "true always" {
		t.Errorf("after detach: got the container's state and policy %q, want it running, with the policy always", got)
	}
}

func newDockerNode(t *testing.T) *dockerNode {
	t.Helper()
	programs := kit.BuildPrograms(t, "cmd/roundtable", "cmd/simnodeos")
	shell := kit.FindTool(t, "busybox", "busybox-static")
	if out, err := command(t, time.Minute, "docker", "info"); err != nil {
		t.Skipf("no Docker engine answers: %v: %s", err, out)
	}
	if os.Geteuid() != 0 {
		t.Skip("only root can enter a volume")
	}
	n := &dockerNode{
		t: t, name: fmt.Sprintf("rt-%d-nodeos", os.Getpid()), programs: programs, api: kit.LoopbackAddress(t),
		history: kit.LoopbackAddress(t),
	}
	var err error
	if n.dir, err = os.MkdirTemp("", "rt-docker-"); err != nil { // short enough for the path of a socket
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(n.dir) })

	// The image has nodeos at a path that the host lacks.
	const dockerfile = "FROM scratch\nCOPY nodeos /opt/image/bin/nodeos\nCOPY busybox /\nENTRYPOINT [\"/opt/image/bin/nodeos\"]\n"
	bin := filepath.Join(n.dir, "bin")
	must(t, "install", "-D", filepath.Join(programs, "simnodeos"), filepath.Join(bin, "nodeos"))
	must(t, "install", shell, bin)
	if err := errors.Join(
		os.WriteFile(filepath.Join(bin, "Dockerfile"), []byte(dockerfile), 0o600),
		os.Mkdir(filepath.Join(n.dir, "config"), 0o755),
		os.WriteFile(filepath.Join(n.dir, "config/config.ini"), []byte(imageConfig), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	must(t, "docker", "build", "--quiet", "--tag", n.name, bin)
	n.removeLater("image")
	must(t, "docker", "network", "create", n.name)
	n.removeLater("network")
	must(t, "docker", "volume", "create", n.name)
	n.removeLater("volume")
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := command(t, time.Minute, "docker", "logs", "--tail", "20", n.name)
			t.Logf("the container's log:\n%s\nthe manager's log:\n%s", out, n.log())
		}
		_, _ = command(t, time.Minute, "docker", "container", "rm", "--force", n.name) // if it is left, so is its volume
	})
	return n
}

func (n *dockerNode) removeLater(kind string) {
	n.t.Cleanup(func() {
		if out, err := command(n.t, time.Minute, "docker", kind, "rm", n.name); err != nil {
			n.t.Errorf("the %s %s is left: %v: %s", kind, n.name, err, out)
		}
	})
}

// create creates the container as Compose does, each time with a new ID.
func (n *dockerNode) create() {
	n.t.Helper()
	n.createWith(nil, "--config-dir", "/config", "--data-dir", "/data")
}

func (n *dockerNode) createWith(options []string, args ...string) {
	n.t.Helper()
	create := []string{
		"create", "--name", n.name, "--network", n.name, "--restart", "always",
		"--publish", n.api + ":8888", "--publish", n.history + ":8080",
		"--volume", n.name + ":/data", "--volume", filepath.Join(n.dir, "config") + ":/config",
	}
	must(n.t, "docker", slices.Concat(create, options, []string{n.name}, args)...)
}

func (n *dockerNode) inspect(format string) string {
	n.t.Helper()
	return must(n.t, "docker", "container", "inspect", "--format", format, n.name)
}

func (n *dockerNode) home() string { return filepath.Join(n.dir, "home") }

func (n *dockerNode) log() string {
	text, _ := os.ReadFile(n.home() + ".log") // none before the manager's start
	return string(text)
}

// attach returns the command's output.
func (n *dockerNode) attach() string {
	n.t.Helper()
	out, err := n.tryAttach()
	if err != nil {
		n.t.Fatalf("attach: %v\n%s", err, out)
	}
	return out
}

func (n *dockerNode) tryAttach() (string, error) {
	n.t.Helper()
	n.t.Cleanup(n.stopManager)
	nodeos := n.nodeosPID()
	host, _, _ := net.SplitHostPort(n.api)
	out, err := n.roundtable("attach", "--yes", "--pid", nodeos, "--home", n.home(), "--cluster", "demo",
		"--manager-start", fmt.Sprintf("%s/roundtable run --home %s >> %[2]s.log 2>&1 & echo $! > %[2]s.pid", n.programs, n.home()),
		"--manager-stop", fmt.Sprintf("kill $(cat %s.pid) && rm %[1]s.pid", n.home()),
		"--advertise", host, "--api", kit.LoopbackAddress(n.t), "--raft", kit.LoopbackAddress(n.t), "--gossip", kit.LoopbackAddress(n.t))
	return strings.Join(strings.Fields(out), " "), err
}

// nodeosPID returns the pid that the container's nodeos has on the host.
func (n *dockerNode) nodeosPID() string {
	n.t.Helper()
	for line := range strings.Lines(must(n.t, "docker", "top", n.name, "-o", "pid,comm")) {
		if pid, isNodeos := strings.CutSuffix(strings.TrimSpace(line), "nodeos"); isNodeos {
			return strings.TrimSpace(pid)
		}
	}
	n.t.Fatal("the container has no nodeos")
	return ""
}

// stopManager stops a manager that a failed test has left running.
func (n *dockerNode) stopManager() {
	text, _ := os.ReadFile(n.home() + ".pid")
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return
	}
	_ = syscall.Kill(pid, syscall.SIGTERM) // it may have ended
	kit.AwaitTrue(n.t, time.Minute, "the manager's exit", func() bool {
		_, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", pid))
		return err != nil
	})
}

func (n *dockerNode) roundtable(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), 3*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, filepath.Join(n.programs, "roundtable"), args...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ROUNDTABLE_") })
	cmd.Env = append(cmd.Env, "PATH="+filepath.Join(n.dir, "bin")+":"+os.Getenv("PATH"))
	cmd.Env = append(cmd.Env, n.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (n *dockerNode) post(path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+n.api+path, nil)
	if err != nil {
		return nil, err
	}
	response, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusMultipleChoices {
		return nil, fmt.Errorf("%s: %s", path, response.Status)
	}
	return io.ReadAll(response.Body)
}

// produces waits until the head at the published address has advanced by several blocks.
func (n *dockerNode) produces(who string) {
	n.t.Helper()
	const blocks = 6
	first := 0
	kit.Await(n.t, time.Minute, "blocks of "+who, func() error {
		text, err := n.post("/v1/chain/get_info")
		if err != nil {
			return err
		}
		var info struct {
			Head int `json:"head_block_num"`
		}
		if err := json.Unmarshal(text, &info); err != nil {
			return err
		}
		if first == 0 {
			first = info.Head
		}
		if info.Head < first+blocks {
			return fmt.Errorf("the head went from %d to %d", first, info.Head)
		}
		return nil
	})
}
