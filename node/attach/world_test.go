package attach

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"roundtable/chain"
	"roundtable/chain/nodeargs"
)

// The model runs in virtual time. It has real files, and simulated processes, commands, members and blocks. This file
// is the world, session_test.go is what one run of attach or detach sees of it, and steps_test.go has the tests.

// setup is what a run of the model varies. The zero value is a well-behaved producer that joins two other members.
type setup struct {
	Fewer     int    // how many members fewer than three
	Producers int    // in the schedule; 0: three
	Role      string // "": producer; resumed: one that starts paused; paused, ordered, spare: kinds of standby
	Unit      bool   // systemd runs the old node and the manager
	Stop      string // what the old node's stop command does wrong
	Start     string // the same for its start command
	Restarts  string // a supervisor restarts the old node; with "rewrites" it writes config.ini first
	Fork      string // a child outlives the old node: briefly, or until SIGTERM
	Node      string // the manager's node: slow, fails, or mute (it looks fit and signs nothing)
	Manager   string // what the manager's commands do wrong
	Busy      bool   // each process listing takes longer than a window
	Replaced  bool   // the old node restarts between the plan and the stop
	Rotated   bool   // the chain wants another key after the attach
	OneStart  string // an option for one start in the start line
	Peer      bool   // the nodes dial a relay; otherwise the relay dials them
	Vote      string // the old node has a finalizer key, and the active one is "inside" or "outside" the cluster
}

const (
	account     = "mybp"
	firstKey    = "KEY1"
	spareKey    = "KEY2"
	self        = "m1"
	oldSide     = "old"
	clusterSide = "cluster"
	thirdNode   = "third node"
	ourChain    = "aca376f2"
	relayPeer   = "203.0.113.9:9876"
	memberPeer  = "203.0.113.2:9876"
)

// fakeProcess is a process that uses chain data.
type fakeProcess struct {
	pid              int
	data             string
	managed, fork    bool
	parent           *fakeProcess // of a fork
	started, up, end time.Time    // end is zero until it gets SIGTERM, or is bound to fail
	refuses          bool         // it will not come up
	paused           bool
	settings         []nodeargs.Setting
	stuckAt          int // if none of its peers works: the number of blocks that it has
}

func (p *fakeProcess) works(now time.Time) bool {
	return !p.fork && !p.refuses && p.end.IsZero() && !now.Before(p.up)
}

type block struct {
	slot             chain.Slot
	producer, signer string
}

type world struct {
	setup
	t                            *testing.T
	dir, home, data, config, ini string

	mu       sync.Mutex
	trace    []string
	procs    []*fakeProcess
	pids     int
	dirty    bool
	wanted   bool // the old node's supervisor is to keep it running
	retry    time.Time
	reserved *session
	tableErr error // what a query of the producers table fails with

	managerUp, managerEnd time.Time // zero: no manager; not stopping
	votesFrom             time.Time // a new member gets its vote only once its manager answers
	attempts              int       // failed starts of its node
	member, passive       bool      // m1 is in the cluster; it has handed production over
	cutOff                bool      // its requests do not reach the others
	invited               bool      // it joins when its manager starts
	holder                string
	yieldedAt             chain.Slot
	foreign               chain.Slot // the newest block of ours that no member signed
	third                 bool       // a node on another host produces

	schedule []string
	key      string // that the chain wants
	blocks   []block
	slot     chain.Slot
	missed   int // our slots without a block

	chainID     string   // of the cluster
	ours        []string // the cluster's accounts
	uninstalled bool     // the old node's unit or start command is gone
	firewalled  bool     // a peer accepts connections, but sends the old node nothing
	promoted    bool     // detach has found that a standby would sign, and has made it the producer
	meddled     bool     // somebody has changed the host during the current command
	tooLate     bool     // that change came after the command's first stop, or took the signer away
	disturbed   bool     // somebody has changed it at any time
}

func (w *world) logf(format string, args ...any) {
	w.trace = append(w.trace, time.Now().Format("15:04:05.000 ")+fmt.Sprintf(format, args...))
}

// violate fails the test once, with the run's history.
func (w *world) violate(format string, args ...any) {
	if !w.t.Failed() {
		recent := w.trace[max(0, len(w.trace)-60):]
		w.t.Errorf("%s\n%+v\n%s", fmt.Sprintf(format, args...), w.setup, strings.Join(recent, "\n"))
	}
}

func (w *world) do(change func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	change()
}

func (w *world) must(err error) {
	if err != nil {
		w.violate("%v", err)
	}
}

func (w *world) standby() bool { return w.Role != "" && w.Role != "resumed" }

// newWorld lets the old node run until the end of the test. It must be called in a synctest bubble.
func newWorld(t *testing.T, s setup, dir string, phase time.Duration) *world {
	time.Sleep(time.Hour + phase) // virtual time begins at slot 0
	w := &world{setup: s, t: t, dir: dir, key: firstKey, schedule: []string{account}, slot: chain.SlotAt(time.Now().UnixMilli())}
	w.home, w.data, w.config = filepath.Join(dir, "home"), filepath.Join(dir, "data"), filepath.Join(dir, "config.ini")
	for i := 1; i < s.Producers || s.Producers == 0 && i < 3; i++ {
		w.schedule = append(w.schedule, fmt.Sprint("other", i))
	}
	w.chainID, w.ours = ourChain, []string{account}
	w.blocks = []block{{w.slot, "eosio", ""}}
	key := firstKey
	if s.Role == "spare" {
		key = spareKey
	}
	w.ini = "producer-name = " + account + "\nsignature-provider = " + key + "=KEY:secret\n"
	if w.Peer {
		w.ini += "p2p-peer-address = " + relayPeer + "\n"
	}
	if w.Vote != "" {
		w.ini += "signature-provider = PUB_BLS_own=KEY:secret\n"
	}
	if s.Role == "paused" || s.Role == "resumed" {
		w.ini += "pause-on-startup = true\n"
	}
	w.must(os.Mkdir(w.data, 0o700))
	w.must(os.WriteFile(w.config, []byte(w.ini), 0o600))
	w.startOld(w.data).paused = s.Role == "paused" || s.Role == "ordered"
	w.wanted = true
	if w.third = w.standby() && s.Fewer == 2; w.standby() && !w.third {
		w.holder = "m2"
	}
	done := make(chan struct{})
	t.Cleanup(func() { close(done) })
	go func() {
		for tick := time.Tick(125 * time.Millisecond); ; {
			select {
			case <-tick:
				w.do(w.tick)
			case <-done:
				return
			}
		}
	}()
	time.Sleep(7*time.Second + 7*time.Millisecond) // out of step with the ticks
	return w
}

func (w *world) spawn(p *fakeProcess, startup time.Duration) *fakeProcess {
	w.pids++
	p.pid, p.started, p.up = w.pids, time.Now(), time.Now().Add(startup)
	if p.refuses {
		p.end = time.Now().Add(200 * time.Millisecond)
	}
	w.procs = append(w.procs, p)
	return p
}

func (w *world) find(is func(*fakeProcess) bool) *fakeProcess {
	if i := slices.IndexFunc(w.procs, is); i >= 0 {
		return w.procs[i]
	}
	return nil
}

func (w *world) inUse() bool {
	return w.find(func(p *fakeProcess) bool { return p.data == w.data && !p.refuses }) != nil
}

func (w *world) old() *fakeProcess {
	return w.find(func(p *fakeProcess) bool { return !p.managed && !p.fork && !p.refuses })
}

func (w *world) own() *fakeProcess { return w.find(func(p *fakeProcess) bool { return p.managed }) }

// startOld starts nodeos with whatever config.ini there is.
func (w *world) startOld(data string) *fakeProcess {
	text, _ := os.ReadFile(w.config)
	all, err := nodeargs.ParseINI(string(text))
	refuses := err != nil || strings.Contains(string(text), "managed-by-roundtable") || data == w.data && (w.dirty || w.inUse()) ||
		data != w.data && w.old() != nil // its ports are taken
	p := &fakeProcess{data: data, settings: all, paused: startsPaused(all), refuses: refuses}
	if w.Peer && (w.firewalled || !strings.Contains(string(text), relayPeer)) {
		p.stuckAt = len(w.blocks)
	}
	return w.spawn(p, time.Second)
}

// terminate is SIGTERM.
func (w *world) terminate(p *fakeProcess, takes time.Duration) {
	if p == nil || !p.end.IsZero() {
		return
	}
	p.end = time.Now().Add(takes)
	if w.Fork != "" && !p.managed && !p.fork {
		fork := w.spawn(&fakeProcess{data: p.data, fork: true, parent: p, settings: p.settings}, 0)
		if fork.started = p.started; w.Fork == "briefly" {
			fork.end = p.end.Add(2 * time.Second)
		}
	}
}

func (w *world) managerRunning() bool { return !w.managerUp.IsZero() }

func (w *world) managerAnswers() bool {
	return w.managerRunning() && !time.Now().Before(w.managerUp) && (w.managerEnd.IsZero() || w.Manager == "lingers")
}

func (w *world) others() int { return 2 - w.Fewer }

func (w *world) quorum() bool {
	if !w.member {
		return w.others() > 0
	}
	return w.others() == 2 || w.managerAnswers() || time.Now().Before(w.votesFrom)
}

func (w *world) ownFit() bool {
	own := w.own()
	return w.member && own != nil && own.works(time.Now())
}

// fit returns the member that would get the lease.
func (w *world) fit() string {
	switch {
	case w.ownFit() && !w.passive:
		return self
	case w.others() > 0:
		return "m2"
	}
	return ""
}

func (w *world) clusterSigns() bool {
	return w.holder != "" && (w.yieldedAt == 0 || chain.SlotAt(time.Now().UnixMilli()) < w.yieldedAt)
}

// signers lists who would sign if the next slot were ours.
func (w *world) signers() (all []string) {
	for _, p := range w.procs {
		canSign := slices.Contains(signingKeys(p.settings), w.key) && len(nodeargs.Values(p.settings, "producer-name")) > 0
		if !p.managed && p.works(time.Now()) && !p.paused && canSign && p.stuckAt == 0 {
			all = append(all, oldSide)
		}
	}
	if w.clusterSigns() {
		all = append(all, clusterSide)
	}
	if w.third {
		all = append(all, thirdNode)
	}
	return all
}

func (w *world) tick() {
	now := time.Now()
	w.procs = slices.DeleteFunc(w.procs, func(p *fakeProcess) bool { return !p.end.IsZero() && !now.Before(p.end) })
	w.supervise(now)
	w.manage(now)
	w.grant(now)
	signers := w.signers()
	if len(signers) > 1 {
		w.violate("two signers: %v", signers)
	}
	if slot := chain.SlotAt(now.UnixMilli()); slot > w.slot {
		w.slot = slot
		switch owner := w.schedule[slot.Owner(len(w.schedule))]; {
		case owner != account:
			w.blocks = append(w.blocks, block{slot, owner, ""})
		case len(signers) == 0 || signers[0] == clusterSide && w.Node == "mute":
			w.missed++
		default:
			w.blocks = append(w.blocks, block{slot, owner, signers[0]})
			if signers[0] != clusterSide {
				w.foreign = slot
			}
		}
	}
}

// supervise restarts the old node every second. It races with the manager for the data.
func (w *world) supervise(now time.Time) {
	if w.Restarts == "" || !w.wanted || w.old() != nil || now.Before(w.retry) {
		return
	}
	if w.retry = now.Add(time.Second); w.Restarts == "rewrites" && w.Role != "ordered" {
		_ = os.Remove(w.config)
		w.must(os.WriteFile(w.config, []byte(w.ini), 0o600))
	}
	if w.managerRunning() || w.yieldedAt != 0 || w.standby() {
		w.startOld(w.data)
	}
}

func (w *world) manage(now time.Time) {
	switch {
	case !w.managerRunning() || now.Before(w.managerUp):
	case !w.managerEnd.IsZero():
		if w.terminate(w.own(), time.Second); w.own() == nil && !now.Before(w.managerEnd) {
			w.managerUp, w.managerEnd, w.attempts = time.Time{}, time.Time{}, 0
		}
	case w.own() == nil && !w.inUse() && w.reserved == nil && w.attempts < 3:
		p, startup := &fakeProcess{data: w.data, managed: true, refuses: w.dirty || w.Node == "fails"}, 2*time.Second
		p.settings, _ = nodeargs.ParseINI(w.ini)
		if w.Node == "slow" {
			startup = 100 * time.Second
		}
		if w.spawn(p, startup).refuses {
			w.attempts++
		}
	}
}

// grant moves the lease as a cluster does by itself: never after a yield, nor within a round of a foreign block.
func (w *world) grant(now time.Time) {
	slot := chain.SlotAt(now.UnixMilli())
	seesOld := slot <= w.foreign+Round{Schedule: w.schedule}.slots() || w.foreign == 0 && !w.standby()
	switch {
	case !w.quorum() || w.yieldedAt != 0 && slot >= w.yieldedAt:
		w.holder = ""
	case w.holder == self && w.fit() != self, w.holder == "" && w.yieldedAt == 0 && !seesOld:
		w.holder = w.fit()
	}
}

// newest returns the slot of the newest block that a side has signed.
func (w *world) newest(signer string) chain.Slot {
	for _, b := range slices.Backward(w.blocks) {
		if b.signer == signer {
			return b.slot
		}
	}
	return 0
}
