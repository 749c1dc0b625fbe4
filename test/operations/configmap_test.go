package operations

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/internal/child"
	"roundtable/test/box"
	"roundtable/test/fakes"
)

// inPod marks the process of TestConfigMap that has a service account where Kubernetes mounts it.
const inPod = "ROUNDTABLE_TEST_POD"

// TestConfigMap: managers in pods follow a ConfigMap. A change is rolled out, the holder last and after a handoff, and the member restarted last
// takes over, without a missed slot. Without the API server a manager starts with the last known text.
func TestConfigMap(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	if os.Getenv(inPod) == "" {
		t.Parallel()
		if os.Geteuid() != 0 {
			t.Skip("only root can mount a service account")
		}
		self, err := os.Executable()
		box.Must(t, err)
		pod := exec.CommandContext(t.Context(), self, "-test.run=^TestConfigMap$", "-test.v")
		pod.Env = append(os.Environ(), inPod+"=1", "ROUNDTABLE_PROGRAMS="+built)
		var out strings.Builder
		pod.Stdout, pod.Stderr = &out, &out
		pod.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
		err = child.Run(pod, child.Options{DeathSignal: syscall.SIGKILL})
		if t.Log(&out); err != nil || !strings.Contains(out.String(), "--- PASS") {
			t.Error(err)
		}
		return
	}
	run, err := filepath.EvalSymlinks("/var/run")
	box.Must(t, err)
	account := filepath.Join(run, "secrets/kubernetes.io/serviceaccount")
	box.Must(t, unix.Mount("tmpfs", run, "tmpfs", 0, ""))
	box.Must(t, os.MkdirAll(account, 0o700))
	s := fakes.NewKubeAPI(t, account)
	host, port, _ := strings.Cut(strings.TrimPrefix(s.Pod.URL, "https://"), ":")
	t.Setenv("KUBERNETES_SERVICE_HOST", host)
	t.Setenv("KUBERNETES_SERVICE_PORT", port)

	b := layOut(t, drill.Options{})
	b.Configure(func(*drill.Member) string { return "config_map = \"nodeos\"\n" }, nil)
	s.Put(map[string]string{"config.ini": "net-threads = 3\n"})
	b.up()
	b.patch(wire.ConfigPatch{TakeOver: new(true)})
	before := b.baseline()
	s.Put(map[string]string{"config.ini": "net-threads = 5\n"})
	o := b.rolled(0)
	begun, err := time.Parse(time.RFC3339Nano, o.Started)
	t.Logf("the rollout began %s after the change (%v)", begun.Sub(before.at).Round(time.Millisecond), err)
	b.allOf(o, before, "net-threads = 5")
	b.holds(o.Done[len(o.Done)-1], before)
	b.CheckSlots(false)

	s.Stop()
	b.powerCycle()
	b.AwaitHealthy()
	if got := b.has("net-threads = 5"); len(got) != len(b.Members) {
		t.Errorf("only %v started with the last known text", got)
	}
}
