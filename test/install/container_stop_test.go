package install

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"roundtable/test/kit"
)

const nodeosLine = "/opt/image/bin/nodeos --config-dir /config --data-dir /data"

// TestAnEntryScriptCostsNoKill uses scripts that do not pass SIGTERM on. After a kill, no node could load the state.
func TestAnEntryScriptCostsNoKill(t *testing.T) {
	for name, script := range map[string]string{
		"it ignores the signal": nodeosLine + "; echo ended",
		"it outlives nodeos":    nodeosLine + " & while :; do /busybox sleep 1; done",
		"it exits first":        "trap exit TERM; " + nodeosLine + " & wait",
	} {
		t.Run(name, func(t *testing.T) {
			n := newDockerNode(t)
			n.runScript(script)
			n.attach()
			n.produces("the manager's node")
			if got := n.inspect("{{.State.Running}} {{.HostConfig.RestartPolicy.Name}}"); got != "false no" {
				t.Errorf("after attach: got the container's state and policy %q, want a stopped one without a policy", got)
			}
			if log := must(t, "docker", "logs", n.name); !strings.Contains(log, "nodeos successfully exiting") {
				t.Errorf("the old node has not shut down cleanly:\n%s", log)
			}
			n.detach()
			n.produces("the container")
			if got := n.inspect("{{.State.Running}} {{.HostConfig.RestartPolicy.Name}}"); got != "true always" {
				t.Errorf("after detach: got the container's state and policy %q, want it running, with the policy always", got)
			}
		})
	}
}

func TestAWarningOfTheEngineIsOnlyShown(t *testing.T) {
	n := newDockerNode(t)
	n.runScript("exec " + nodeosLine)
	n.env = []string{"DOCKER_CONFIG=" + n.dir}
	if err := os.WriteFile(filepath.Join(n.dir, "config.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	for command, out := range map[string]string{"attach": n.attach(), "detach": n.detach()} {
		if !strings.Contains(out, "config.json") {
			t.Errorf("%s does not show the engine's warning:\n%s", command, out)
		}
	}
	n.produces("the container")
}

func TestAKeosdInTheContainerIsNotStopped(t *testing.T) {
	address := kit.LoopbackAddress(t)
	_, port, _ := net.SplitHostPort(address)
	for name, c := range map[string]struct{ listen, url, await string }{
		"a published port": {"tcp :" + port, "http://" + address + "/v1/wallet/sign_digest", ""},
		"a socket":         {"unix /config/keosd.sock", "unix:///config/keosd.sock", "until [ -S /config/keosd.sock ]; do :; done; "},
	} {
		t.Run(name, func(t *testing.T) {
			n := newDockerNode(t)
			config := strings.Replace(imageConfig, "KEY:"+imageKey, "KEOSD:"+c.url, 1)
			config += "keosd-provider-timeout = 400\n"
			if err := os.WriteFile(filepath.Join(n.dir, "config/config.ini"), []byte(config), 0o600); err != nil {
				t.Fatal(err)
			}
			must(t, "env", "CGO_ENABLED=0", "go", "build", "-o", filepath.Join(n.dir, "config"), "./testdata/keosd")
			n.runScript("/config/keosd "+c.listen+" "+imageKey+" & "+c.await+"exec "+nodeosLine, "--publish", address+":"+port)
			n.expectRefusal("would also end the keosd")
		})
	}
}

func TestAContainerThatSharesTheNetworkIsNotCutOff(t *testing.T) {
	n := newDockerNode(t)
	n.runScript("exec " + nodeosLine)
	indexer := n.name + "-indexer"
	must(t, "docker", "run", "--detach", "--name", indexer, "--network", "container:"+n.name,
		"--entrypoint", "/busybox", n.name, "sleep", "1h")
	t.Cleanup(func() { must(t, "docker", "rm", "--force", indexer) })
	n.expectRefusal(indexer)
}

// runScript starts the container with an entry script, and waits until it produces.
func (n *dockerNode) runScript(script string, options ...string) {
	n.t.Helper()
	n.createWith(append(options, "--entrypoint", "/busybox"), "sh", "-c", script)
	must(n.t, "docker", "start", n.name)
	n.produces("the container")
}

func (n *dockerNode) detach() string {
	n.t.Helper()
	out, err := n.roundtable("detach", "--yes", "--home", n.home())
	if err != nil {
		n.t.Fatalf("detach: %v\n%s", err, out)
	}
	return out
}

// expectRefusal fails the test unless attach refuses with a text, and leaves the container as it is.
func (n *dockerNode) expectRefusal(want string) {
	n.t.Helper()
	const state = "{{.State.Running}} {{.State.StartedAt}} {{.HostConfig.RestartPolicy.Name}}"
	before := n.inspect(state)
	if out, err := n.tryAttach(); err == nil || !strings.Contains(out, want) {
		n.t.Errorf("got %v, want a refusal with %q:\n%s", err, want, out)
	}
	if after := n.inspect(state); after != before {
		n.t.Errorf("the container was %q, and is %q", before, after)
	}
	n.produces("the container")
}
