package cures

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"time"

	"roundtable/chain/k1"
	"roundtable/internal/security"
	"roundtable/node/nodeapi"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

func aWrongConfigFile(c *cluster) {
	c.up()
	c.write(c.last, "signer.timeout", `"soon"`)
	a := c.alert("alarm.config")
	c.expect(a.command("config check"), "signer.timeout")
	c.write(c.last, "signer.timeout", "", "raft.election", `"1100ms"`, "lease.slots", "10")
	a.ends()
	c.alert("setting_waits").follow("reload").ends()
}

const refusedByNodeos = "plugin = eosio::no_such_plugin"

func aWrongTemplate(c *cluster) {
	c.up()
	c.put(iniOf(c.last), refusedByNodeos)
	a := c.alert("configuration_failed", "no_such_plugin")
	c.put(iniOf(c.last), "")
	a.ends()
}

func aWrongOverlay(c *cluster) {
	c.up()
	c.run("echo " + refusedByNodeos + " | roundtable config set --overlay -")
	a := c.alert("configuration_failed", "overlay")
	c.run("echo max-clients = 30 | roundtable config set --overlay - --wait --yes")
	a.ends()
}

func aStateThatCannotFit(c *cluster) {
	c.up()
	before := c.NodePIDs()
	c.expect(`printf 'database-map-mode = heap\nchain-state-db-size-mb = 99999999' | roundtable config set --overlay - --wait`,
		"error.*does not fit")
	a := c.alert("alarm.config", "does not fit")
	c.run("echo | roundtable config set --overlay - --wait --yes")
	a.ends()
	if restarted := box.RestartedNodes(before, c.NodePIDs()); len(restarted) > 0 {
		c.T.Errorf("got new nodes on %v, want the refusal before any stop", restarted)
	}
}

func aManualRollout(c *cluster) {
	c.write(c.last, "upgrade.rollout", `"manual"`)
	c.up()
	c.put(iniOf(c.last), "max-clients = 30\n")
	c.alert("configuration_waits").follow("rollout").ends()
}

func differentLists(c *cluster) {
	c.put(iniOf(c.last), "actor-blacklist = thief\n")
	c.up()
	differ := c.alert("rules_differ")
	c.put(iniOf(c.first), differ.says(`differ in (\S+)`)+" = thief\n")
	differ.ends()
	c.AwaitHealthy()
	const lift = "echo actor-blacklist = spammer | roundtable config set --overlay - --wait"
	c.expect(lift, `drop +actor-blacklist = thief`)
	c.run(lift + " --yes")
	dropped := c.alert("lines_dropped")
	c.run("(" + dropped.command("config get") + "; echo actor-blacklist = " + dropped.says("thief") +
		") | roundtable config set --overlay - --wait")
	dropped.ends()
}

func differentAccounts(c *cluster) {
	c.up()
	c.write(c.last, "cluster.producers", "["+quote(c.Producer)+`, "typo"]`)
	c.whileStopped(c.last, func() {})
	differ := c.alert("producers_differ")
	differ.follow("config set", "alice,bob", c.Producer+",typo").ends()
	misspelled := c.alert("not_scheduled", "typo")
	c.write(c.last, misspelled.says("misspelled in `(.*)`"), "["+quote(c.Producer)+"]")
	c.whileStopped(c.last, func() {})
	c.alert("producers_differ").follow("config set", "alice,bob", c.Producer)
	misspelled.ends()
}

func aBrokenKeyFile(c *cluster) {
	c.up()
	key := kit.ReadFile(c.T, c.KeyFile())
	c.put(c.KeyFile(), "no key\n")
	a := c.alert("key_file_problem")
	c.put(a.says(`/\S+\.key`), key)
	a.ends()
}

func aBrokenActivationKey(c *cluster) {
	other, err := k1.Generate(rand.Reader)
	c.must(err)
	right := c.run(`sed -n '/^\[finalizer/,$s/^key_file = "\(.*\)"/\1/p' config.toml`)
	c.write(c.last, "finalizer.key_file", quote(c.put(in(c.last, "switch.key"), other.Export())))
	c.up()
	a := c.alert("finalizer_setup", "cannot switch")
	c.put(in(c.last, "switch.key"), kit.ReadFile(c.T, right))
	a.ends()
}

// The cluster was switched off for months. Only the founder can renew its own certificate.
func expiredCertificates(c *cluster) {
	c.up()
	c.here = c.first
	for _, m := range c.Members {
		c.Stop(m)
	}
	for _, m := range c.Members[1:] {
		request, err := security.RequestFor([]byte(kit.ReadFile(c.T, m.Files().Key)), m.ID, nil)
		c.must(err)
		expired, err := c.CA().Sign(request, m.ID, -time.Second, time.Now())
		c.must(err)
		c.put(m.Files().Cert, string(expired))
		c.runOn(m, "rm -f tls/ca.key")
	}
	c.must(c.Start())
	a := c.alert("certificate_ends", "expired")
	c.expect("roundtable doctor", "expired")
	for _, m := range c.Members[1:] {
		kit.CopyFile(c.T, c.first.Files().CAKey, in(m, a.says(`CA key as (\S+)`)))
		c.runOn(m, a.command("certificate renew", c.first.Home, m.Home))
	}
	a.ends()
}

func aLostCAKey(c *cluster) {
	key := kit.ReadFile(c.T, c.first.Files().CAKey)
	c.run("rm ../*/tls/ca.key")
	c.up()
	a := c.alert("ca_key_missing")
	for _, m := range c.Members[:2] {
		c.put(in(m, "ca.key"), key)
		c.runOn(m, a.command("home put"))
	}
	a.ends()
}

// Only the second node has a peer outside the cluster.
func aSinglePeer(c *cluster) {
	c.write(c.first, "node.peers", "["+quote(c.Members[1].P2P())+"]")
	c.write(c.last, "node.peers", "["+quote(c.Members[1].P2P())+", "+quote(c.first.P2P())+"]")
	c.up()
	// The outside node dials every member, and that connection would be a second path to the chain.
	outside, err := nodeapi.New(nodeapi.Config{Addr: strings.TrimPrefix(c.Rest().NodeHTTP(), "http://")})
	c.must(err)
	c.must(outside.Disconnect(c.T.Context(), c.first.P2P()))
	c.must(outside.Disconnect(c.T.Context(), c.last.P2P()))
	a := c.alert("single_point_of_failure", "m2")
	if setup.IsCustom() {
		c.appendTo(iniOf(c.last), "p2p-peer-address = "+c.Rest().P2P()+"\n")
	} else {
		box.EditConfig(c.T, c.last, map[string]string{`peers = \[`: "${0}" + quote(c.Rest().P2P()) + ", "})
	}
	a.ends()
}

func anExpiringToken(c *cluster) {
	c.up()
	c.run("roundtable token create prometheus --role read --ttl 1m > old.token && chmod 600 old.token")
	c.run("env -u ROUNDTABLE_HOME roundtable members --token-file old.token --ca tls/ca.pem --server " + c.last.API)
	c.alert("token_expires").follow("token revoke").ends()
}

// receiver starts a server that appends each request to the file "received" in the operator's home. It has no path
// that begins with /missing.
func (c *cluster) receiver() string {
	log, err := os.Create(in(c.here, "received"))
	c.must(err)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		fmt.Fprintln(log, r.URL.Path, r.Header.Get("Authorization"), string(body))
		if strings.HasPrefix(r.URL.Path, "/missing") {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	c.T.Cleanup(func() { server.Close(); _ = log.Close() })
	return server.URL
}

func deadReceivers(c *cluster) {
	url, file := c.receiver(), in(c.last, "url")
	c.put(file, url+"/missing")
	c.write(c.last, "notify.webhook_file", `"url"`, "notify.heartbeat_interval", `"5s"`)
	c.up()
	c.run("roundtable maintenance on") // something to send
	chat := c.alert("notification_failed")
	c.put(file, url)
	chat.follow("notify test").ends()
	c.write(c.last, "notify.heartbeat_file", quote(c.put(file+"2", url+"/missing")))
	heartbeat := c.alert("heartbeat_failed")
	c.put(file+"2", url)
	heartbeat.follow("notify test").ends()
}

func aDeadOutsideAPI(c *cluster) {
	c.write(c.last, "cluster.outside_apis", "["+quote(c.receiver()+"/missing")+"]")
	c.up()
	a := c.alert("outside_unusable")
	c.write(c.last, a.says(`cluster\.outside_apis`), "["+quote(c.Rest().NodeHTTP())+"]")
	a.follow("reload").ends()
}
