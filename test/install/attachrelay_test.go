package install

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
)

// openProxy is how published guides put nginx in front of an API node.
const openProxy = `pid /run/nginx.pid;
error_log stderr;
events {}
http {
    access_log off;
    server {
        listen 80;
        location / { proxy_pass http://127.0.0.1:8888; }
    }
}
`

// exposedPaths lists what the node says it has, and the answers to some paths that it should not have.
const exposedPaths = `curl -fsS localhost/v1/node/get_supported_apis | grep -o '/v1/[a-z_/0-9]*' | sort
for path in chain/get_info net/connections producer/paused db_size/get health; do
	curl -s -o /dev/null -w "$path %{http_code}\n" localhost/v1/$path
done`

// TestAttachAnAPINode founds a cluster with an API node that systemd runs behind nginx, and gives the node back. With
// ROUNDTABLE_TEST_NODEOS, that is a real nodeos.
func TestAttachAnAPINode(t *testing.T) {
	needDebian(t, "v0.0.1")
	nginx, err := exec.LookPath("nginx")
	if err != nil {
		t.Skip("nginx is not installed")
	}
	r, key := build(t, "v0.0.1"), newKey(t)
	genesis, err := drill.Genesis(key.Public().String(), time.Now())
	box.Must(t, err)
	docker := fmt.Sprintf("rt-%d-%s", os.Getpid(), t.Name())
	must(t, "docker", "network", "create", docker)
	t.Cleanup(func() { must(t, "docker", "network", "rm", docker) })
	peer, m := boot(t, docker, "peer1.example.net"), boot(t, docker, "relay1.example.org", "--cap-add", "SYS_PTRACE")
	for host, role := range map[*machine]string{
		peer: fmt.Sprintf("producer-name = eosio\nenable-stale-production = true\nsignature-provider = %s=KEY:%s\n"+
			"resource-monitor-not-shutdown-on-threshold-exceeded = true\n", key.Public(), key.Export()),
		m: nodeosINI + "http-server-address = 127.0.0.1:8888\nplugin = eosio::chain_api_plugin\n",
	} {
		if nodeos := os.Getenv("ROUNDTABLE_TEST_NODEOS"); nodeos != "" {
			host.up().putProgram(nodeos, "/usr/bin/nodeos")
		} else {
			(&network{program: r.program, nodeos: "#!/bin/sh\nexec " + standIn + " \"$@\"\n"}).install(host.up())
		}
		host.write("/etc/nodeos/genesis.json", "644", string(genesis))
		host.write("/etc/nodeos/config.ini", "600", role+"connection-cleanup-period = 2\n")
		host.write("/etc/systemd/system/nodeos.service", "644", "[Service]\nUser=eos\nStateDirectory=nodeos\n"+nodeosUnit)
		host.run("useradd eos; chown -R eos: /etc/nodeos; systemctl enable --now nodeos")
	}
	m.putProgram(nginx, "/usr/sbin/nginx")
	m.write("/etc/nginx/nginx.conf", "644", openProxy)
	m.run("mkdir -p /var/lib/nginx; systemd-run nginx -g 'daemon off;'")
	m.put(r.deb, "/root/")
	m.run(read(t, "install.md", "## The package").take("", 0))
	m.until("nodeos follows the chain", "journalctl -u nodeos -o cat -n 3", "Received block")
	before := m.run(exposedPaths)
	if !strings.Contains(before, "chain/get_info 200") || !strings.Contains(before, "net/connections 404") {
		t.Fatalf("got these paths from the old node, want those of the chain API only:\n%s", before)
	}
	expectSamePaths := func(when string) {
		t.Helper()
		if got := m.run(exposedPaths); got != before {
			t.Errorf("%s, nginx exposes\n%s\nwant\n%s", when, got, before)
		}
	}

	m.expect(read(t, "relays.md", "## Attach running nodes").take("", 0)+" --yes 2>&1", "is synced and serving")
	m.until("the member serves", "roundtable status", `serving +m1`)
	expectSamePaths("after attach")
	m.run("roundtable restart m1 --yes --wait")
	expectSamePaths("after a restart")
	m.expect("roundtable detach --yes 2>&1", "the old node is ready")
	m.expect("systemctl is-active nodeos; systemctl is-active roundtable || true", "^active\ninactive$")
	expectSamePaths("after detach")
}
