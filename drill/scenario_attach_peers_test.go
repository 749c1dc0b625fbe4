package drill

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"roundtable/test/kit"
)

func TestDetachWithStalePeers(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	detachWithStalePeers(t, filepath.Join(kit.BuildPrograms(t, "cmd/simnodeos"), "simnodeos"))
}

func TestOnARealNodeosDetachWithStalePeers(t *testing.T) {
	t.Attr("ci", "real")
	nodeos := os.Getenv("ROUNDTABLE_TEST_NODEOS")
	if nodeos == "" || testing.Short() {
		t.Skip("ROUNDTABLE_TEST_NODEOS is not set")
	}
	detachWithStalePeers(t, nodeos)
}

// detachWithStalePeers attaches a producer at the second try, and detaches it at the third: first its old peer is gone,
// then that port accepts connections but sends nothing, and then the peer is right again.
func detachWithStalePeers(t *testing.T, nodeos string) {
	opts := Options{Nodeos: nodeos, Roundtable: filepath.Join(kit.BuildPrograms(t, "cmd/roundtable"), "roundtable")}
	withOutside(&opts)
	s, err := NewSandbox(opts)
	v := movingVoter{&drill{Sandbox: s}, t}
	v.must(err)
	t.Cleanup(func() {
		if err := s.Close(context.WithoutCancel(t.Context())); err != nil || t.Failed() {
			t.Errorf("the logs are in %s; closing it gave %v", s.Dir, err)
		} else {
			_ = os.RemoveAll(s.Dir)
		}
	})
	v.must(s.openOutside())
	o := s.outside
	run := func(succeeds bool, want string, args ...string) {
		t.Helper()
		err := v.runLogged(t.Context(), args[0], "", append(args, "--home", o.Home, "--yes")...)
		output := kit.ReadFile(t, filepath.Join(s.Dir, args[0]+".log"))
		t.Log(output)
		if (err == nil) != succeeds || !regexp.MustCompile("(?s)"+want).MatchString(output) {
			t.Fatalf("%s: got %v, want success: %t, and %q", args[0], err, succeeds, want)
		}
	}
	attach := func(stop, program, advertise string) []string {
		return []string{
			"attach", "--pid", strconv.Itoa(o.pid("nodeos")), "--cluster", "moving", "--nodeos", program,
			"--start-command", filepath.Join(o.dir, startNode), "--stop-command", stop,
			"--manager-start", filepath.Join(o.dir, startManager), "--manager-stop", filepath.Join(o.dir, stopManager),
			"--advertise", advertise, "--api", o.apiBind(), "--raft", o.raftBind(), "--gossip", o.gossipBind(),
		}
	}
	wrongProgram := filepath.Join(s.Dir, "nodeos-of-the-first-try")
	v.must(os.Symlink(nodeos, wrongProgram))
	run(false, "did not stop the old node", attach("true", wrongProgram, "localhost")...)
	v.must(os.Remove(wrongProgram))
	run(true, "the cluster", attach(filepath.Join(o.dir, stopNode), nodeos, "127.0.0.1")...)
	if got := kit.ReadFile(t, filepath.Join(o.Home, "config.toml")); !strings.Contains(got, `advertise = "127.0.0.1"`) {
		t.Errorf("got this config.toml, want the second try's address:\n%s", got)
	}

	saved := filepath.Join(o.dir, "config", "config.ini.before-roundtable")
	// The other producers dial its usual port, and would bring it blocks.
	listener := regexp.MustCompile(`(?m)^p2p-listen-endpoint = .*$`)
	unknownPort := listener.ReplaceAll(o.originalConfig, []byte("p2p-listen-endpoint = "+kit.LoopbackAddress(t)))
	setPeer := func(address string) {
		peers := regexp.MustCompile(`(?m)^p2p-peer-address = .*$`)
		v.must(os.WriteFile(saved, peers.ReplaceAll(unknownPort, []byte("p2p-peer-address = "+address)), 0o600))
	}
	silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	v.must(err)
	defer silent.Close()

	setPeer("127.0.0.1:1")
	run(false, `would receive no blocks.*127\.0\.0\.1:1\).*nothing was changed`, "detach")
	setPeer(silent.Addr().String())
	run(false, "differs: the old node has p2p-peer-address.*has received no block.*Only the cluster can sign now", "detach")
	v.must(os.WriteFile(saved, o.originalConfig, 0o600))
	run(true, "the old node (produces|is ready)", "detach")
}
