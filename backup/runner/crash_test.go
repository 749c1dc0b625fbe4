package runner

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"roundtable/backup/nodedata"
	"roundtable/chain"
	"roundtable/config"
	"roundtable/fsm"
	"roundtable/node"
	"roundtable/node/gate"
	"roundtable/node/update"
	"roundtable/test/kit"
	"roundtable/test/noderig"
)

const (
	dataID = "20260101-000000-data"
	shotID = "20260101-000001-shot"
)

// dying runs a scenario in a process that kills itself after the n-th disk change. It returns the name of that change, "" if the process completed.
func (r *rig) dying(scenario string, n int) string {
	r.T.Helper()
	helper := exec.Command(noderig.Must[string](r.T)(os.Executable()), "-test.run=^$")
	helper.Env = append(os.Environ(), "MANAGER_TEST_HOME="+r.Cfg.Manager.Home, "MANAGER_TEST_SCENARIO="+scenario, "MANAGER_TEST_KILL="+strconv.Itoa(n),
		"MANAGER_TEST_ADDRS="+r.Cfg.Node.HTTP+" "+r.Cfg.Node.P2P+" "+r.Bin, "MANAGER_TEST_REPOSITORY="+r.Cfg.Backup.Repositories["main"].URL)
	out, err := helper.CombinedOutput()
	if err == nil {
		return ""
	}
	if status, ok := helper.ProcessState.Sys().(syscall.WaitStatus); !ok || status.Signal() != syscall.SIGKILL {
		r.T.Fatalf("%s, killed at %d: %v\n%s", scenario, n, err, out)
	}
	lines := strings.Split(strings.TrimSpace(string(out)), "\n")
	return lines[len(lines)-1]
}

// dyingConfig is the configuration of the killed process, equal to its parent's.
func dyingConfig(home string) *config.Config {
	addrs := strings.Fields(os.Getenv("MANAGER_TEST_ADDRS"))
	c := noderig.Config(home, addrs[2], addrs[0], addrs[1])
	c.Node.Args = append(c.Node.Args, "--sim-calibration", "10ms")
	c.Backup.Repositories = map[string]config.Repository{"main": {URL: os.Getenv("MANAGER_TEST_REPOSITORY")}}
	c.Backup.Repository, c.Backup.Scratch = "main", filepath.Join(home, "backup", "scratch")
	return c
}

// dieAt kills this process after the n-th disk change.
func dieAt(n int) func(string) {
	return func(op string) {
		if n--; n == 0 {
			_, _ = os.Stdout.WriteString("\n" + op)
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
	}
}

// playAndDie is the main function of the killed process.
func playAndDie(home, scenario string) error {
	n, err := strconv.Atoi(os.Getenv("MANAGER_TEST_KILL"))
	if err != nil {
		return err
	}
	c := dyingConfig(home)
	o := update.Options{Alarm: func(string, string, string) {}, Log: slog.New(slog.DiscardHandler)}
	ctx := context.Background()
	l, p, err := openNode(ctx, c, o)
	if err != nil {
		return err
	}
	p.runner.step = dieAt(n)
	running, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- l.Run(running, p.runner.Run) }()
	if err := l.Supervisor.Start(ctx); err != nil {
		return err
	}
	now := chain.SlotAt(time.Now().UnixMilli())
	l.Gate.Permit(gate.Permit{Epoch: 1, First: now, Last: now + 7200})
	if err := l.Resume(ctx); err != nil {
		return err
	}
	if err := p.play(ctx, scenario); err != nil {
		return err
	}
	cancel()
	return <-ended
}

// play runs an operation as the controllers would.
func (p parts) play(ctx context.Context, scenario string) error {
	v := p.runner
	data, shot := task(1, fsm.KindBackup, fsm.CopiesData, dataID), task(2, fsm.KindBackup, fsm.CopiesSnapshot, shotID)
	switch scenario {
	case "data":
		_, err := v.Store(ctx, data, quiet)
		if err == nil {
			return nil
		}
		if err := errors.Join(v.Prepare(ctx, data, quiet), v.Copy(ctx, data, quiet)); err != nil {
			return err
		}
		_, err = v.Store(ctx, data, quiet)
		return err
	case "shot":
		if err := v.Snapshot(ctx, shot, quiet); err != nil {
			return err
		}
		_, err := v.Store(ctx, shot, quiet)
		return err
	}
	id, back := dataID, scenario == "undo"
	if scenario == "restore shot" {
		id = shotID
	}
	t := task(3, fsm.KindRestore, "", id)
	if err := v.Fetch(ctx, t, quiet); err != nil {
		return err
	}
	err := v.Replace(ctx, t, quiet)
	if again := back && err != nil && strings.Contains(err.Error(), "restoring its previous data"); err != nil &&
		!again {
		return err
	}
	return v.Settle(ctx, t, back)
}

// abandoned replaces the node's data and puts it back, but stops after the n-th disk change, like a process killed there. It returns the name of that
// change, "" if it completed.
func (r *rig) abandoned(scenario string, n int) (op string) {
	r.T.Helper()
	v := r.filed()
	v.step = func(op string) {
		if n--; n == 0 {
			panic(op)
		}
	}
	defer func() {
		if at := recover(); at != nil {
			op = at.(string)
		}
	}()
	err := v.data.Replace(7, dataID, v.paths.Data(nodedata.StagingFolder, dataID), "", "")
	if err == nil && scenario == "back" {
		err = v.data.PutBack()
	}
	if err != nil {
		r.T.Fatal(err)
	}
	return ""
}

// TestACrashWhileReplacing stops after each disk change that moves the node's data: the next process finds either the former or the new data
// complete, and can repeat the operation.
func TestACrashWhileReplacing(t *testing.T) {
	for _, where := range []string{"", "a link", "another disk"} {
		for _, scenario := range []string{"swap", "back"} {
			t.Run(scenario+" "+where, func(t *testing.T) { crashWhileReplacing(t, scenario, where) })
		}
	}
}

// crashWhileReplacing puts the state behind a link if where says so; the link stays in place, as a mount point does.
func crashWhileReplacing(t *testing.T, scenario, where string) {
	t.Parallel()
	points := map[string]bool{}
	for n := 1; ; n++ {
		r := newRig(t)
		r.repository("main", t.TempDir())
		data := r.Cfg.Node.DataDir
		if where != "" {
			elsewhere(t, filepath.Join(data, "state"), where == "another disk")
		}
		for name, text := range map[string]string{
			"blocks/blocks.log": "old", "state/shared_memory.bin": "old", "state-history/x": "old", "finalizers/safety.dat": "votes", "snapshots/s": "stays",
			"restore/" + dataID + "/blocks/blocks.log": "new", "restore/" + dataID + "/state/shared_memory.bin": "new", "restore/" + dataID + "/finalizers/safety.dat": "bad",
		} {
			r.File(name, text, data+"/")
		}
		op := r.abandoned(scenario, n)
		if op == "" {
			break
		}
		points[op] = true
		if info, err := os.Lstat(filepath.Join(data, "state")); where != "" && (err != nil || info.Mode()&os.ModeSymlink == 0) {
			t.Fatalf("%s, killed at %d: the folder of the state was replaced", scenario, n)
		}
		at := fmt.Sprintf("%s, killed at %d, %s", scenario, n, op)
		v := r.filed()
		have := r.whole(at)
		_, in := v.data.Unsettled()
		if want := map[bool]string{true: "new", false: "old"}[in]; have != want {
			t.Errorf("%s: %s, the journal says %s", at, have, want)
		}
		if scenario == "back" && in {
			if err := v.data.PutBack(); err != nil || r.whole(at) != "old" {
				t.Errorf("%s: put back: %v", at, err)
			}
		}
		if scenario == "swap" && !in {
			if err := v.data.Replace(7, dataID, v.paths.Data(nodedata.StagingFolder, dataID), "", ""); err != nil || r.whole(at) != "new" {
				t.Errorf("%s: again: %v", at, err)
			}
		}
		if _, err := v.Program(t.Context()); err != nil {
			t.Errorf("%s: %v", at, err)
		}
		if n > 40 {
			t.Fatalf("%s never came through", scenario)
		}
	}
	if want := map[string]int{"swap": 5, "back": 7}[scenario]; len(points) < want {
		t.Errorf("%s: killed at %v", scenario, slices.Sorted(maps.Keys(points)))
	}
}

// elsewhere replaces a folder by a link to an empty one.
func elsewhere(t *testing.T, path string, disk bool) {
	t.Helper()
	dir := t.TempDir()
	if disk {
		var err error
		if dir, err = os.MkdirTemp("/dev/shm", "roundtable-"); err != nil {
			t.Skip(err)
		}
		t.Cleanup(func() { _ = os.RemoveAll(dir) })
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.Symlink(dir, path)); err != nil {
		t.Fatal(err)
	}
}

// whole returns which data is in place: all of the old or all of the new.
func (r *rig) whole(at string) string {
	r.T.Helper()
	read := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(r.Cfg.Node.DataDir, name))
		return string(text)
	}
	if read("finalizers/safety.dat") != "votes" || read("snapshots/s") != "stays" {
		r.T.Errorf("%s: what is not to be touched was", at)
	}
	got := read("blocks/blocks.log")
	if state, history := read("state/shared_memory.bin"), read("state-history/x"); state != got || got == "old" && history != "old" || got == "new" && history != "" {
		r.T.Errorf("%s: blocks %q, state %q, history %q", at, got, state, history)
	}
	return got
}

// TestAManagerKilledInAnOperation kills the manager after every second disk change of an operation (after each one with ROUNDTABLE_FULL=1): the node
// of the next manager comes up automatically, and the repeated operation completes.
func TestAManagerKilledInAnOperation(t *testing.T) {
	t.Attr("ci", "crash-points")
	if testing.Short() {
		t.Skip("runs a node")
	}
	for _, scenario := range kit.Sample(t, "operations", []string{"data", "shot", "restore", "restore shot", "undo"}) {
		t.Run(scenario, func(t *testing.T) {
			t.Parallel()
			first := newBackupRig(t)
			first.Cfg.Backup.Scratch = ""
			first.Up()
			first.Produce()
			first.head(5)
			for _, s := range map[string][]string{"restore": {"data"}, "restore shot": {"shot"}, "undo": {"data"}}[scenario] {
				if err := first.play(t.Context(), s); err != nil {
					t.Fatal(err)
				}
				first.Produce()
			}
			first.head(8)
			first.End()
			points, stride := map[string]bool{}, 2
			if os.Getenv("ROUNDTABLE_FULL") != "" {
				stride = 1
			}
			for n := 1; ; n += stride {
				if n > 40 {
					t.Fatal("it never came through")
				}
				r := first.copied(t)
				op := r.dying(scenario, n)
				if op == "" {
					break
				}
				points[op] = true
				r.Up() // automatically, whatever data is there
				r.head(4)
				r.Produce()
				if err := r.play(t.Context(), scenario); err != nil {
					t.Errorf("killed at %d, %s: again: %v", n, op, err)
				}
				r.Produce()
				r.head(r.head(0).HeadNum)
				if err := r.runner.Forget(t.Context(), func(string) bool { return false }); err != nil {
					t.Errorf("killed at %d, %s: %v", n, op, err)
				}
				if _, ok := r.runner.data.Unsettled(); ok {
					t.Errorf("killed at %d, %s: it is not settled", n, op)
				}
				r.imageless(fmt.Sprintf("killed at %d, %s", n, op))
				r.End()
				if c, err := node.Holds(r.Cfg.Node.DataDir); err != nil || !c.Clean() || len(c.Leftovers) > 0 {
					t.Errorf("killed at %d, %s: %+v, %v", n, op, c, err)
				}
			}
			if len(points) < 3 {
				t.Errorf("killed at %v", slices.Sorted(maps.Keys(points)))
			}
		})
	}
}

// copied is a rig with copies of the home and the repository of another rig that has ended.
func (r *rig) copied(t *testing.T) *rig {
	t.Helper()
	home, repository := t.TempDir(), filepath.Join(t.TempDir(), "repository")
	for from, to := range map[string]string{r.Cfg.Manager.Home: home, strings.TrimPrefix(r.Cfg.Backup.Repositories["main"].URL, "file://"): repository} {
		if out, err := exec.Command("cp", "-a", from+"/.", to).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	next := (&rig{Rig: &noderig.Rig{T: t, Bin: r.Bin}}).wired()
	next.Cfg = noderig.Config(home, r.Bin, kit.LoopbackAddress(t), kit.LoopbackAddress(t))
	next.Cfg.Node.Args = append(next.Cfg.Node.Args, "--sim-calibration", "10ms")
	next.repository("main", repository)
	return next
}
