package cures

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"roundtable/api/wire"
	"roundtable/internal/proc"
	"roundtable/test/box"
	"roundtable/test/kit"
)

func liveMember(c *cluster) {
	c.up()
	c.set("manager.priority", "7", "manager.nofailover", "true", "manager.log_level", `"debug"`)
	c.awaitMember(c.last, "has its settings", func(m wire.Member) bool { return m.Priority == 7 && m.NoFailover })
	c.awaitLog("level=DEBUG")
	c.set(repository+".url", quote("file://"+kit.Mkdir(c.T, c.Dir, "own")))
	differ := c.alert("settings_differ")
	c.set("manager.own_settings", `["backups"]`)
	differ.ends()
	c.set("manager.stop_delay", `"6s"`)
	c.takesAtLeast(6*time.Second, "the stop", func() { c.Stop(c.last) })
}

func liveStarts(c *cluster) {
	c.wrap(c.last, ". ./before.sh")
	before := c.put(in(c.last, "before.sh"), "")
	c.write(c.last, "node.start_timeout", `"1h"`)
	c.up()
	c.set("node.start_timeout", `"2s"`)
	c.put(before, "exec sleep 1000")
	c.expect("roundtable restart m2 --wait", "start_timeout")
	c.set("node.start_limit", `"3s"`)
	c.put(before, "touch busy; while :; do :; done")
	c.awaitOutput("ls", "busy")
	c.put(before, "exit 1")
	c.awaitLog("code=1 ")
	c.set("node.crash_budget", "2", "node.crash_window", `"17m"`)
	c.awaitMember(c.last, "has failed", func(m wire.Member) bool {
		return m.Node == "failed" && strings.Contains(m.Reason, "17m")
	})
}

func liveStops(c *cluster) {
	c.wrap(c.last, `if [ -e talk ]; then trap '' TERM; while sleep 0.2; do echo writing >&2; done & fi`)
	c.write(c.last, "node.stop_timeout", `"30m"`)
	c.up()
	for i, key := range []string{"node.stop_timeout", "node.stop_limit"} {
		c.set(key, `"3s"`)
		c.run("touch talk") // from its next start on, the node never seems idle
		c.must(syscall.Kill(c.NodePIDs()[c.last.ID], syscall.SIGSTOP))
		c.run("roundtable restart m2 --wait")
		c.expect("grep -c cause=stop_timeout manager.log", fmt.Sprint(i+1))
	}
}

func liveSnapshots(c *cluster) {
	list := "find " + box.DataPath(c.last, "snapshots") + " -name 'snapshot-*.bin'"
	c.write(c.last, "node.snapshot_every", `"0s"`)
	c.up()
	c.set("node.snapshot_every", `"1m"`, "node.snapshot_accept_downtime", "true", "node.snapshot_keep", "1")
	last := ""
	for range 2 {
		last = kit.AwaitValue(c.T, 3*patience, "one new snapshot", func() string { return c.run(list) },
			func(now string) bool { return now != last && len(strings.Fields(now)) == 1 })
	}
}

func liveWatchdog(c *cluster) {
	c.here = c.first
	c.write(c.first, "node.watchdog", "false")
	c.up()
	c.put(in(c.first, "space"), "state 1024 130\n")
	c.alert("state_full")
	c.expect("grep -c 'lack of room' manager.log", "^0$")
	c.set("node.watchdog", "true")
	c.AwaitOtherHolder(c.first.ID)
}

func liveCPU(c *cluster) {
	c.here = c.first
	c.up()
	all := c.cpusOfNode()
	last := all[strings.LastIndexAny(all, ",-")+1:]
	if last == all {
		c.T.Skip("this user may not run on two CPUs")
	}
	await := func(want string) {
		c.Eventually(time.Minute, "the main thread alone is on "+want, func(context.Context) error {
			if got := c.cpusOfNode(); got != want {
				return fmt.Errorf("got the CPUs %s", got)
			}
			return nil
		})
	}
	c.set("node.cpu", last)
	await(last)
	if got := proc.Default.ThreadCPUs(c.NodePIDs()[c.first.ID]); got != all {
		c.T.Errorf("got the other threads on %s, want %s", got, all)
	}
	c.expect("roundtable restart "+c.first.ID+" --yes --wait", "")
	await(last)
	c.set("node.cpu", `""`)
	await(all)
}

// cpusOfNode returns the CPUs of the first node's main thread.
func (c *cluster) cpusOfNode() string {
	status, err := proc.Default.Fields(c.NodePIDs()[c.first.ID], "status")
	box.Must(c.T, err)
	return status["Cpus_allowed_list"]
}

// release writes a version of the stand-in into a folder of that name, and returns the folder.
func (c *cluster) release(tag, name string) string {
	return filepath.Dir(c.script(tag+"/"+name, fmt.Sprintf(`exec %s/simnodeos --sim-version %s "$@"`, built, tag)))
}

const upgradeLast = "roundtable upgrade --members m2 --yes --wait "

func liveDownloads(c *cluster) {
	c.up()
	dir := c.release("v1.2.7", "other-name")
	c.run("cd " + dir + " && tar czf x.tar.gz other-name && sha256sum x.tar.gz > own-sums")
	var drops atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "Bearer the-second-token":
			w.WriteHeader(http.StatusUnauthorized)
		case r.URL.Path == "/x.tar.gz" && drops.Add(-1) >= 0:
			w.WriteHeader(http.StatusServiceUnavailable)
		case strings.HasPrefix(r.URL.Path, "/api/"):
			var assets []string
			for _, name := range []string{"x.tar.gz", "y.tar.gz", "own-sums"} {
				assets = append(assets, fmt.Sprintf(`{"name":%q,"url":"http://%s/%[1]s"}`, name, r.Host))
			}
			fmt.Fprintf(w, `{"assets":[%s]}`, strings.Join(assets, ","))
		default:
			http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
		}
	}))
	defer server.Close()
	token := c.put(in(c.last, "source.token"), "the-first-token")
	c.set("upgrade.auto_install", "true", "upgrade.source", quote(server.URL+"/api/v3/repos/us/nodeos"), "upgrade.asset", `"x.tar.gz"`,
		"upgrade.checksums", `"own-sums"`, "upgrade.binary", `"other-name"`, "upgrade.token_file", quote(token),
		"upgrade.connection_retries", "1")
	c.expect(upgradeLast+"v1.2.7", "401")
	c.put(token, "the-second-token")
	drops.Store(3) // the default would outlast these
	c.expect(upgradeLast+"v1.2.7", "503")
	drops.Store(0)
	c.run(upgradeLast + "v1.2.7")
	c.set("upgrade.keep", "0")
	for _, tag := range []string{"v1.2.8", "v1.2.9"} {
		c.run("cd " + dir + " && tar czf x.tar.gz -C " + c.release(tag, "other-name") + " . && sha256sum x.tar.gz > own-sums")
		c.run(upgradeLast + tag)
	}
	c.awaitLog("old versions removed.*v1.2.7")
}

func liveUpgrades(c *cluster) {
	c.up()
	dir := c.release("v1.2.7", "nodeos")
	c.put(filepath.Join(dir, "run.toml"), "[node]\nbinary = \"nodeos\"\n")
	c.set("upgrade.folders", `{ "v1.2.7" = `+quote(dir)+" }", "upgrade.step_timeout", `"33m"`,
		"upgrade.hook", quote(c.script("hook", "sleep 1000")), "upgrade.hook_timeout", `"4s"`)
	c.run("roundtable upgrade --members m2 --yes v1.2.7")
	c.awaitDeadline(33 * time.Minute)
	c.awaitOutput("roundtable operations --output json", "the hook failed")
	c.AwaitHealthy()
	c.set("upgrade.rollout", `"manual"`, "upgrade.min_ready", `"20m"`)
	c.put(iniOf(c.last), "max-clients = 30\n")
	c.alert("configuration_waits")
	c.run("roundtable rollout --wait")
	c.put(iniOf(c.first), "max-clients = 30\n")
	c.awaitOutput("roundtable status --output json", "upgrade.min_ready")
}

func liveBootstrap(c *cluster) {
	box.EditConfig(c.T, c.last, map[string]string{`"--genesis-json", "[^"]*", `: ""})
	c.must(c.Start())
	c.awaitMember(c.last, "waits for data", func(m wire.Member) bool { return m.Node == "backoff" })
	previous := "bootstrap.genesis"
	for _, step := range []struct{ key, value, failure string }{
		{"backup", `"20260101-000000-00000000"`, "20260101-000000-00000000"},
		{"latest", "true", "no chain snapshot in the repository"},
		{"script", quote(c.script("fetch", "echo no-source-today; exit 1")), "fetch: exit code 1"},
		{"snapshot", quote(c.put(in(c.last, "junk.bin"), "junk")), "bootstrap.snapshot"},
		{"archive", quote(c.put(in(c.last, "junk.tar"), "junk")), "archive"},
	} {
		c.set(previous, "", "bootstrap."+step.key, step.value)
		c.awaitOutput("grep part=backup manager.log | tail -n 3", step.failure)
		previous = "bootstrap." + step.key
	}
	c.set("bootstrap.sha256", quote(strings.Repeat("ab", 32)))
	c.awaitOutput("grep part=backup manager.log | tail -n 3", "abababab|checksum")
	c.set(previous, "", "bootstrap.sha256", "", "bootstrap.genesis", quote(filepath.Join(c.Dir, "genesis.json")))
	c.AwaitHealthy()
}
