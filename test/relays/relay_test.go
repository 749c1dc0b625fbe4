package relays

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/test/box"
	"roundtable/test/kit"
	hosts "roundtable/test/setup"
)

const patience = 3 * time.Minute

var realNodeos = os.Getenv("ROUNDTABLE_TEST_NODEOS")

// try runs the command roundtable for a home, and returns all of its output.
func try(ctx context.Context, home string, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, filepath.Join(built, "roundtable"), append(args, "--home", home)...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("roundtable %s: %w\n%s", args[0], err, out)
	}
	return string(out), err
}

func run(t *testing.T, home string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*patience)
	defer cancel()
	out, err := try(ctx, home, args...)
	box.Must(t, err)
	return out
}

// await repeats a command until it succeeds.
func await(t *testing.T, home string, args ...string) {
	t.Helper()
	box.Eventually(t, patience, strings.Join(args, " "), func(ctx context.Context) error {
		_, err := try(ctx, home, args...)
		return err
	})
}

// addVersion gives a home another version of nodeos, and returns its tag. It is the same program.
func addVersion(t *testing.T, home string) string {
	t.Helper()
	version, err := exec.Command(nodeos(), "--version").Output()
	box.Must(t, err)
	tag := strings.TrimSpace(string(version)) + "+next"
	kit.WriteFile(t, filepath.Join(kit.Mkdir(t, home, "versions", tag), "run.toml"),
		fmt.Sprintf("[node]\nbinary = %q\n", nodeos()))
	return tag
}

func nodeos() string { return cmp.Or(realNodeos, filepath.Join(built, "simnodeos")) }

// relay is a member of a cluster without a producer, beside a sandbox whose chain it follows.
type relay struct {
	t                 *testing.T
	id, home, program string
	p2p, public, http string
	keeper            *exec.Cmd
}

func newRelay(b *box.Box, id string) *relay {
	home := kit.Mkdir(b.T, b.Dir, "relays", id)
	hosts.LinkHome(b.T, home)
	return &relay{
		t: b.T, id: id, home: home,
		p2p: box.FreeAddress(b.T), public: box.FreeAddress(b.T), http: box.FreeAddress(b.T),
		program: filepath.Join(built, "roundtable"),
	}
}

// create runs init, and adds sections to config.toml.
func (r *relay) create(b *box.Box, other *relay, sections string, flags ...string) {
	r.t.Helper()
	kit.WriteFile(r.t, filepath.Join(r.home, "nodeos.ini"), "read-only-threads = 2\n"+
		"abi-serializer-max-time-ms = 5000\nhttp-max-response-time-ms = 5000\n"+ // for a nodeos without optimization
		"p2p-peer-address = "+b.Rest().P2P()+"\n")
	for _, arg := range b.OutsideArgs(r.home)[2:] { // without the genesis
		flags = append(flags, "--node-arg="+arg)
	}
	r.init(flags...)
	box.EditConfig(r.t, &drill.Member{Home: r.home}, map[string]string{
		`(?m)^\[public_api\]`: fmt.Sprintf("$0\nmembers = { %s = %q }", other.id, other.public),
		`\z`: fmt.Sprintf("[backup.repositories.relays]\nurl = \"file://%s\"\n%s",
			kit.Mkdir(r.t, b.Dir, "relays", "backups"), sections),
	})
	hosts.Apply(r.t, r.home)
}

func (r *relay) init(flags ...string) {
	r.t.Helper()
	args := append([]string{"init", "--home", r.home, "--no-producer", "--advertise", "127.0.0.1", "--nodeos", nodeos(),
		"--p2p", r.p2p, "--public-api", r.public, "--http", r.http}, flags...)
	for _, flag := range []string{"--api", "--raft", "--gossip"} {
		args = append(args, flag, box.FreeAddress(r.t))
	}
	if out, err := exec.CommandContext(r.t.Context(), r.program, args...).CombinedOutput(); err != nil {
		r.t.Fatalf("roundtable init: %v\n%s", err, out)
	}
}

func (r *relay) start() {
	r.t.Helper()
	log, err := os.OpenFile(filepath.Join(r.home, "manager.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	box.Must(r.t, err)
	defer log.Close()
	r.keeper = exec.Command(r.program, "run", "--home", r.home)
	r.keeper.Stderr = log
	box.Must(r.t, r.keeper.Start())
	r.t.Cleanup(r.powerOff)
}

func (r *relay) stop() {
	r.t.Helper()
	box.Must(r.t, errors.Join(r.keeper.Process.Signal(syscall.SIGTERM), r.keeper.Wait()))
}

func (r *relay) powerOff() {
	for _, signal := range []string{"-STOP", "-KILL"} {
		_ = exec.Command("pkill", signal, "-f", r.home).Run() // it may be off already
	}
	_ = r.keeper.Wait()
}
