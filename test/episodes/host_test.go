package episodes

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/internal/durable"
	"roundtable/internal/proc"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

const diskSize = 8 << 30

// A host is a member with a network namespace, a disk for its home and a disk for its chain.
type host struct {
	*drill.Member
	cluster *cluster
	hasNode bool
	network *os.File // its namespace

	mu       sync.Mutex   // held during a fault, and to start or stop the service
	faulty   atomic.Bool  // a fault is in progress
	faults   atomic.Int32 // in this episode
	restored atomic.Bool  // by an operator
	turns    atomic.Int32 // rises while an operation works on the host

	nodeCrashes    atomic.Int32 // that the episodes have caused
	managerCrashes atomic.Int32

	image    atomic.Pointer[image] // nil: there is none to put back
	putBack  atomic.Bool           // in this episode
	mustWarn atomic.Bool           // another host can tell that it was
	warnings int                   // that it went back in time, up to the previous episode

	baseINI string       // nodeos.ini without the operator's edits
	edit    atomic.Value // string: the last correct line that the operator has added to it

	litter map[string]bool    // after the previous episode
	usage  map[string]float64 // after the first episode, by metric
}

func (h *host) dataDir() string { return filepath.Join(h.Home, "node", "data") }
func (h *host) iniFile() string { return filepath.Join(h.Home, "template.ini") }
func (h *host) logFile() string { return filepath.Join(h.Home, "manager.log") }

// saveINI replaces the operator's edits of nodeos.ini.
func (h *host) saveINI(edits string) {
	text := setup.Template(h.iniFile(), h.baseINI+edits)
	h.cluster.must(durable.Write(h.iniFile(), []byte(text)))
}

// mountDisks moves the home to its disk. The log and the ledger stay outside, so that a full disk hides no evidence.
func (h *host) mountDisks() {
	t := h.cluster.T
	for _, name := range []string{"manager.log", "ledger.jsonl"} {
		box.Must(t, os.Symlink(kit.WriteFile(t, h.Home+"."+name, ""), filepath.Join(h.Home, name)))
	}
	saved := t.TempDir()
	box.Must(t, runTool("cp", "-a", h.Home+"/.", saved))
	box.Mount(t, h.Home, diskSize)
	box.Must(t, runTool("cp", "-a", saved+"/.", h.Home))
	box.Mount(t, h.dataDir(), diskSize)
}

func runTool(args ...string) error {
	if out, err := exec.Command(args[0], args[1:]...).CombinedOutput(); err != nil {
		return fmt.Errorf("%q: %w: %s", args, err, out)
	}
	return nil
}

// configureNetwork runs ip or nft in the host's namespace.
func (h *host) configureNetwork(args ...string) {
	enter := []string{"nsenter", "--net=" + proc.Default.Path(os.Getpid(), fmt.Sprint("fd/", h.network.Fd()))}
	h.cluster.must(runTool(append(enter, args...)...))
}

// Parts of the command lines of a host's processes.
const (
	anyProcess     = ""
	keeperProcess  = " run --home "
	managerProcess = " manage "
)

func (h *host) nodeProcess() string { return " --data-dir " + h.dataDir() + " " }

// processes lists the host's processes whose command line contains a text, including those that have lost their parent.
func (h *host) processes(text string) []int {
	own, err1 := h.network.Stat()
	pids, err2 := proc.Default.PIDs()
	h.cluster.must(errors.Join(err1, err2))
	return slices.DeleteFunc(pids, func(pid int) bool {
		network, err := os.Stat(proc.Default.Path(pid, "ns/net"))
		return err != nil || pid == os.Getpid() || !os.SameFile(network, own) || !strings.Contains(commandLine(pid), text)
	})
}

func commandLine(pid int) string {
	args, _ := proc.Default.Args(pid) // it may have exited
	return strings.Join(args, " ")
}

// signal sends a signal to the processes that match, and reports whether there were any.
func (h *host) signal(text string, sig syscall.Signal) bool {
	pids := h.processes(text)
	for _, pid := range pids {
		_ = syscall.Kill(pid, sig) // it may have exited
	}
	return len(pids) > 0
}

// node returns the process id of the host's nodeos, or 0. Its helpers have the same command line, and are in its group.
func (h *host) node() int {
	for _, pid := range h.processes(h.nodeProcess()) {
		if groupOf(pid) == pid {
			return pid
		}
	}
	return 0
}

func groupOf(pid int) int {
	group, _ := syscall.Getpgid(pid) // it may have exited
	return group
}

func (h *host) overview() (wire.Overview, error) {
	ctx, cancel := context.WithTimeout(h.cluster.T.Context(), 2*time.Second)
	defer cancel()
	return h.APIClient().Overview(ctx)
}

// start starts the service unless it is running. The caller holds h.mu.
func (h *host) start() {
	if !h.Running() {
		h.cluster.must(h.cluster.StartMember(h.Member))
	}
}

// stop stops the service as systemd would. The caller holds h.mu.
func (h *host) stop() {
	h.signal(keeperProcess, syscall.SIGTERM)
	if !h.cluster.within(3*time.Minute, func() bool { return !h.Running() && len(h.processes(anyProcess)) == 0 }) {
		h.cluster.complain("stop: %s still has processes 3 minutes after SIGTERM", h.ID)
		h.powerOff()
	}
}

// powerOff ends all processes, and leaves none of them time to react. The caller holds h.mu.
func (h *host) powerOff() {
	for h.signal(anyProcess, syscall.SIGSTOP) || h.Running() {
		h.signal(anyProcess, syscall.SIGKILL)
		time.Sleep(50 * time.Millisecond)
	}
}
