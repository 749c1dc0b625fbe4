package episodes

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"roundtable/api/wire"
	"roundtable/fsm"
	"roundtable/test/box"
)

// beginFault waits for the end of a host's other faults, and returns the function that ends this one.
func (e *episode) beginFault(h *host, s step) (end func()) {
	h.mu.Lock()
	h.faulty.Store(true)
	h.faults.Add(1)
	h.countCrashes(s)
	if s.verb != "kill" || s.args[0] != "manager" { // a node outlives its manager
		e.tally.Load().addUpset(h)
	}
	onTrial := func(o wire.Operation) bool { return o.Kind == fsm.KindRollout && o.Step == fsm.StepHandOver }
	if view, t := e.view.Load(), e.tally.Load(); view.Lease.Holder == h.ID && slices.ContainsFunc(view.Operations, onTrial) {
		t.locked(func() { t.hitTrial = true })
	}
	e.story.Printf("  begins on %s: %s", h.ID, s.text)
	return func() {
		e.story.Printf("  ends on %s: %s", h.ID, s.text)
		h.faulty.Store(false)
		h.mu.Unlock()
	}
}

func (e *episode) kill(s step) {
	h := e.choose(s.args[1])
	end := e.beginFault(h, s)
	if s.args[0] == "manager" {
		defer e.expectSameNode(h, 1)()
	}
	h.signal(map[string]string{"node": h.nodeProcess(), "manager": managerProcess, "keeper": keeperProcess}[s.args[0]],
		syscall.SIGKILL)
	end()
}

// expectSameNode returns a check that a fit node outlives its manager. It excuses a node that meets an operation, or more
// faults than the caller's own.
func (e *episode) expectSameNode(h *host, ownFaults int32) (check func()) {
	node, turns := h.node(), h.turns.Load()
	own, _ := h.overview() // without an answer, it is not known to be fit
	fit := slices.ContainsFunc(own.Members, func(m wire.Member) bool { return m.ID == h.ID && m.Fit })
	disturbed := func() bool { return h.faults.Load() > ownFaults || h.turns.Load() != turns }
	return func() {
		if fit && e.within(8*time.Second, func() bool { return h.node() != node }) && !e.within(time.Second, disturbed) {
			e.complain("restart: the node of %s did not outlive its manager", h.ID)
		}
	}
}

func (e *episode) freeze(s step) {
	h := e.choose(s.args[0])
	defer e.beginFault(h, s)()
	h.signal(anyProcess, syscall.SIGSTOP)
	time.Sleep(seconds(s.args[1]))
	h.signal(anyProcess, syscall.SIGCONT)
}

// takeDown keeps hosts down for a while. They come back a second apart.
func (e *episode) takeDown(s step, how func(*host)) {
	for i, h := range e.chooseAmong(e.hosts, s.args[0]) {
		e.spawn(func() {
			defer e.beginFault(h, s)()
			how(h)
			time.Sleep(seconds(s.args[1]) + time.Duration(i)*time.Second)
			h.start()
		})
	}
}

// wipe is the operators' usual cure: stop the service, delete blocks and state, and start it again.
func (e *episode) wipe(s step) {
	h := e.chooseAmong(e.nodes, s.args[0])[0]
	defer e.beginFault(h, s)()
	h.stop()
	defer h.start()
	blocks := box.DataPath(h.Member, "blocks")
	if e.shape.has(mainNet) {
		blocks = filepath.Join(h.Home, "blocks")
	}
	e.must(os.RemoveAll(blocks))
	e.must(os.RemoveAll(box.DataPath(h.Member, "state")))
}

// lose keeps a host down until no operation waits for it. The operator cancels those that do.
func (e *episode) lose(s step) {
	h := e.choose(s.args[0])
	defer e.beginFault(h, s)()
	defer h.start()
	h.powerOff()
	time.Sleep(8 * time.Second)
	if e.busy(h) {
		e.cancel(s)
	}
	noMajority := func() bool { return e.view.Load().Leader == "" }
	if !e.within(patience, func() bool { return !e.busy(h) || noMajority() }) {
		e.complain("stuck: an operation still waits for the lost %s: %s", h.ID, summarize(*e.view.Load()))
	}
}

func (e *episode) cut(s step) {
	h := e.choose(s.args[0])
	defer e.beginFault(h, s)()
	others := e.Managers()
	if s.args[2] == "everybody" {
		others = append(others, e.Rest())
	}
	for _, other := range others {
		e.must(e.Cut(h.Member, other))
		e.must(e.Cut(other, h.Member))
	}
	time.Sleep(seconds(s.args[1]))
	for _, other := range others {
		e.must(e.HealPair(h.Member, other))
	}
}

var gossipPort = regexp.MustCompile(`gossip = ".*:(\d+)"`)

// dropGossip lets no gossip reach a host, as if it had announced an old address. Raft still works.
func (e *episode) dropGossip(s step) {
	h := e.choose(s.args[0])
	defer e.beginFault(h, s)()
	config, err := os.ReadFile(filepath.Join(h.Home, "config.toml"))
	e.must(err)
	h.configureNetwork("nft", fmt.Sprintf("table ip deaf { chain input { type filter hook input priority 0; "+
		"meta l4proto { tcp, udp } th dport %s drop; }; }", gossipPort.FindSubmatch(config)[1]))
	defer h.configureNetwork("nft", "delete table ip deaf")
	time.Sleep(seconds(s.args[1]))
	if !e.within(30*time.Second, func() bool { return e.view.Load().Leader != h.ID }) {
		e.complain("stuck: %s hears nobody, and still leads", h.ID)
	}
}

// unplug takes a host's address away, like a VPN that is down, and makes nodeos start without it.
func (e *episode) unplug(s step) {
	h := e.choose(s.args[0])
	defer e.beginFault(h, s)()
	ip, _, err := net.SplitHostPort(h.P2P())
	e.must(err)
	h.configureNetwork("ip", "addr", "del", ip+"/24", "dev", "eth0")
	h.signal(h.nodeProcess(), syscall.SIGTERM)
	time.Sleep(seconds(s.args[1]))
	h.configureNetwork("ip", "addr", "add", ip+"/24", "dev", "eth0", "scope", "global")
}

// fillDisks leaves no free space for a while. A full home does not stop nodeos, so that fault also makes it restart.
func (e *episode) fillDisks(s step) {
	h := e.choose(s.args[0])
	defer e.beginFault(h, s)()
	resize := func(disk string, size uint64) error {
		return unix.Mount("", disk, "", unix.MS_REMOUNT, fmt.Sprint("size=", size))
	}
	for _, disk := range map[string][]string{"data": {h.dataDir()}, "home": {h.Home}, "both": {h.dataDir(), h.Home}}[s.args[2]] {
		if !e.within(time.Minute, func() bool { // the kernel refuses the size if a file has grown meanwhile
			var st unix.Statfs_t
			return unix.Statfs(disk, &st) == nil && resize(disk, max(st.Blocks-st.Bfree, 1)*uint64(st.Bsize)) == nil
		}) {
			e.T.Errorf("cannot fill %s", disk)
		}
		defer func() { e.must(resize(disk, diskSize)) }()
	}
	if s.args[2] == "home" {
		h.signal(h.nodeProcess(), syscall.SIGTERM)
	}
	time.Sleep(seconds(s.args[1]))
}

// idleOthers makes all other producers miss their windows for a while. Their node keeps voting.
func (e *episode) idleOthers(s step) {
	tell := func(order string) {
		url := e.Rest().NodeHTTP() + "/v1/producer/" + order
		request, err := http.NewRequestWithContext(e.T.Context(), http.MethodPost, url, nil)
		box.Must(e.T, err)
		response, err := e.Members[0].Client().Do(request) // it reaches every node's network namespace
		if err != nil {
			e.T.Errorf("%s of the other producers: %v", order, err)
			return
		}
		defer response.Body.Close()
		if response.StatusCode >= http.StatusMultipleChoices {
			e.T.Errorf("%s of the other producers: got %s, want success", order, response.Status)
		}
	}
	tell("pause")
	time.Sleep(seconds(s.args[0]))
	tell("resume")
}

// hideRepository imitates a share that is not mounted, or an outage of the proxy.
func (e *episode) hideRepository(s step) {
	if proxy := e.Proxy(); proxy != nil {
		proxy.SetDown(true)
		time.Sleep(seconds(s.args[0]))
		proxy.SetDown(false)
		return
	}
	e.must(unix.Mount("tmpfs", e.Repository(), "tmpfs", unix.MS_RDONLY, ""))
	time.Sleep(seconds(s.args[0]))
	e.must(unix.Unmount(e.Repository(), unix.MNT_DETACH))
}
