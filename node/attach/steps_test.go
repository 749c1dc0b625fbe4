package attach

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/chain"
	"roundtable/node/attach/running"
)

// model runs a test in a world of its own.
func model(t *testing.T, s setup, phase time.Duration, test func(*world)) {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "attach-model-") // thousands of synced writes cost nothing there
	if err != nil {
		dir = t.TempDir()
	}
	defer func() { _ = os.RemoveAll(dir) }()
	synctest.Test(t, func(t *testing.T) { test(newWorld(t, s, dir, phase)) })
}

// outcome is how a command ended.
type outcome struct {
	killed   bool
	err      error
	steps    int
	messages string
	home     string
}

func (o outcome) ok() bool { return !o.killed && o.err == nil }

// command runs a process, and checks what it reports against the world.
func (w *world) command(name string, m fault, r *Record, run func(context.Context, *Steps) (string, error)) outcome {
	ctx, hangUp := context.WithCancel(context.Background())
	defer hangUp()
	s := &session{world: w, fault: m, hangUp: hangUp, record: r, step: r.Step}
	steps := &Steps{System: &System{Run: s.run, Etc: w.dir, fakeHost: modelHost{s}}, Cluster: s, Say: s.say, Now: s.now}
	var o outcome
	var before []string
	began := chain.SlotAt(time.Now().UnixMilli())
	w.do(func() { w.logf("=== %s", name); before = w.signers(); w.meddled = false })
	done := make(chan struct{})
	go func() {
		defer close(done)
		o.home, o.err = run(ctx, steps)
	}()
	<-done
	w.do(func() {
		o.killed, o.steps, o.messages = s.dead, s.steps, strings.Join(s.messages, "\n")
		w.logf("=== %s ended: killed %t, %v", name, o.killed, o.err)
		w.promoted = w.promoted || strings.Contains(o.messages, "is not paused: it takes over production")
		switch {
		case o.killed, w.meddled:
		case o.err == nil:
			w.checkSuccess(name, o, began)
		default:
			w.checkFailure(o, len(before) > 0)
		}
	})
	return o
}

// checkSuccess: exit 0 needs a signer on the right side, and a block of it unless our window is far away.
func (w *world) checkSuccess(name string, o outcome, began chain.Slot) {
	if strings.Contains(o.messages, "is not running, and is left as it is") {
		return
	}
	side := clusterSide
	switch {
	case w.third && (w.standby() || name == "keep"):
		side = thirdNode
	case name == "detach" && (!w.standby() || w.promoted):
		side = oldSide
	}
	if signers := w.signers(); !slices.Equal(signers, []string{side}) {
		w.violate("%s succeeded, and the signers are %v", name, signers)
	}
	if name == "attach" && !w.ownFit() || name == "detach" && (w.old() == nil || w.old().data != w.data) {
		w.violate("%s succeeded without a node on this host", name)
	}
	if w.standby() || side == thirdNode || strings.Contains(o.messages, "is left as it is") || o.messages == "" {
		return
	}
	next, _ := w.slot.Next(w.schedule, func(name string) bool { return name == account })
	signed := w.newest(side) > began && strings.Contains(o.messages, "it signed the block at")
	ready := strings.Contains(o.messages, "is ready, but has signed no block yet") && (next > w.slot+24 || name != "attach")
	if !signed && !ready && w.Node != "slow" {
		w.violate("%s succeeded without seeing a block", name)
	}
}

// checkFailure: the message names the right signer, and there is one unless both sides are broken.
func (w *world) checkFailure(o outcome, signedBefore bool) {
	stopped, ok := errors.AsType[*Stopped](o.err)
	if !ok {
		if _, refused := errors.AsType[*Problem](o.err); !refused || o.steps > 0 {
			w.violate("the error does not say who can sign: %v", o.err)
		}
		return
	}
	signers := w.signers()
	for prefix, want := range map[string][]string{
		onlyOldNodeSigns: {oldSide}, onlyClusterSigns: {clusterSide}, nobodyCanSign: nil,
	} {
		if strings.HasPrefix(stopped.Now, prefix) && !slices.Equal(signers, want) && !w.third {
			w.violate("the signers are %v, but: %s", signers, stopped.Now)
		}
	}
	oldBroken := w.dirty || w.Rotated || w.OneStart != "" || slices.Contains([]string{"dies", "does nothing", "other data"}, w.Start)
	clusterBroken := w.others() == 0 && (w.dirty || w.Node == "fails") ||
		w.old() != nil && w.old().data != w.data // a stray that cannot be stopped
	// The rerun after a kill may itself be interrupted before it has changed anything.
	interrupted := !signedBefore && errors.Is(o.err, context.Canceled)
	// If the member's node has failed, detach cannot see a third node's blocks, and asks for a confirmation.
	cannotTell := !signedBefore && needsConfirmation(o.err)
	if len(signers) == 0 && (!oldBroken || !clusterBroken) && !interrupted && !cannotTell && !w.disturbed {
		w.violate("nobody can sign after: %v", o.err)
	}
}

func needsConfirmation(err error) bool {
	stopped, ok := errors.AsType[*Stopped](err)
	return ok && strings.Contains(stopped.Hint, "--confirm-no-signer")
}

// plan is what Look would find now.
func (w *world) plan() *Plan {
	old := w.old()
	r := &Record{
		Version: 1, Member: self, Home: w.home, Founded: w.others() == 0, Produced: !w.standby(),
		Paused: w.Role == "ordered" && !startsPaused(old.settings), Resumed: w.Role == "resumed",
		PID: old.pid, Process: running.Process{PID: old.pid, Start: 1}, Dir: w.dir, Config: w.config, Data: w.data,
		Accounts: []string{account}, Keys: signingKeys(old.settings), ChainID: ourChain,
		ChainAPI: Endpoint{Address: "old"}, ProducerAPI: Endpoint{Address: "old"}, ResumeAPI: Endpoint{Address: "old"},
		Owner:   Owner{Start: strings.TrimSpace("old start " + w.OneStart), Stop: "old stop"},
		Manager: Manager{Start: "manager start", Stop: "manager stop", UID: os.Geteuid(), GID: os.Getegid()},
	}
	if w.OneStart != "" {
		r.OneStart = []string{strings.TrimPrefix(w.OneStart, "--")}
	}
	p := &Plan{Settings: &Settings{Template: "a = b\n", Keys: "secret\n"}, Schedule: w.schedule, record: r}
	p.keys = []string{w.key}
	if w.Peer {
		p.Settings.Template += "p2p-peer-address = " + relayPeer + "\n"
	}
	if w.Unit {
		r.Owner, r.Manager.Start, r.Manager.Stop = Owner{Unit: "nodeos.service"}, "", ""
		p.service, r.Files = map[string]string{"attached.conf": "[Service]\n"}, []string{filepath.Join(w.dir, "attached.conf")}
	}
	p.Node.Settings, p.Node.ConfigFile = old.settings, w.config
	p.config, _ = os.ReadFile(w.config)
	return p
}

// attach does what the command does: it resumes an interrupted attach, or else makes a plan.
func (w *world) attach(m fault) outcome {
	if r, err := ReadRecord(w.home); err == nil && r.Step != Preparing {
		return w.command("attach", m, r, func(ctx context.Context, s *Steps) (string, error) { return "", s.Resume(ctx, r) })
	}
	var p *Plan
	w.do(func() {
		if old := w.old(); old != nil && old.works(time.Now()) && old.data == w.data {
			p = w.plan()
			if w.Replaced && w.Role != "ordered" && w.Role != "resumed" { // those two fail the plan's recheck
				w.procs = nil
				w.startOld(w.data).up = time.Now()
			}
		}
	})
	if p == nil {
		return outcome{err: errors.New("no nodeos runs")}
	}
	return w.attachWith(m, p)
}

func (w *world) attachWith(m fault, p *Plan) outcome {
	return w.command("attach", m, p.record, func(ctx context.Context, s *Steps) (string, error) {
		return "", s.Attach(ctx, p, func() error {
			w.do(func() { w.invited, w.passive = true, false })
			return os.WriteFile(filepath.Join(w.home, "config.toml"), nil, 0o600)
		})
	})
}

var errNoRecord = errors.New("no node was attached here")

func (w *world) detach(m fault) outcome { return w.detachHome(m, w.home, false, false) }

func (w *world) detachHome(m fault, home string, keep, noSigner bool) outcome {
	r, err := ReadRecord(home)
	if err != nil {
		return outcome{err: errNoRecord}
	}
	name := "detach"
	if keep {
		name = "keep"
	}
	return w.command(name, m, r, func(ctx context.Context, s *Steps) (string, error) {
		s.NoSigner = noSigner
		return s.Detach(ctx, r, keep)
	})
}

// byHand does what an operator might do who finds that nobody signs.
func (w *world) byHand(action string) {
	time.Sleep(25 * time.Second) // until what a killed command left running is over
	w.do(func() {
		if len(w.signers()) > 0 || w.find(func(p *fakeProcess) bool { return !p.managed }) != nil || w.Restarts != "" {
			return
		}
		w.logf("by hand: %s", action)
		switch action {
		case "takeover":
			_ = w.takeOver()
		case thirdNode:
			w.third = w.yieldedAt != 0
		}
	})
	time.Sleep(time.Duration(Round{Schedule: w.schedule}.slots()) * chain.SlotMillis * time.Millisecond)
}

func (w *world) expect(o outcome, ok bool, words string) {
	w.t.Helper()
	if text := fmt.Sprint(o.messages, "\n", o.err); o.ok() != ok || !strings.Contains(text, words) {
		w.do(func() { w.violate("want success %t and %q", ok, words) })
	}
}

// expectAsBefore checks that nothing is left of an attach.
func (w *world) expectAsBefore() {
	w.do(func() {
		text, _ := os.ReadFile(w.config)
		_, record := os.Stat(filepath.Join(w.home, RecordName))
		_, guard := os.Stat(savedConfigPath(w.config))
		if !strings.HasPrefix(string(text), w.ini) || w.managerRunning() || w.old() == nil ||
			record == nil || guard == nil {
			w.violate("not as before: config.ini %q, record %v, manager %t", text, record, w.managerRunning())
		}
	})
}

// TestAttachThenDetach attaches and detaches nodes that misbehave in ways that must not matter.
func TestAttachThenDetach(t *testing.T) {
	for _, s := range []setup{
		{}, {Fewer: 1}, {Fewer: 2}, {Unit: true}, {Producers: 1}, {Producers: 21},
		{Role: "resumed"}, {Role: "paused"}, {Role: "ordered"}, {Role: "spare"}, {Role: "paused", Fewer: 1},
		{Role: "paused", Fewer: 2}, {Replaced: true}, {Restarts: "yes"}, {Fork: "briefly"}, {Fork: "until SIGTERM"},
		{Stop: "gives up"}, {Stop: "fails afterwards"}, {Stop: "hangs afterwards"}, {Stop: "waits by name"},
		{Stop: "kills by name"}, {Start: "foreground"}, {Start: "fails afterwards"}, {Start: "late"}, {Node: "slow"},
		{Manager: "foreground"}, {Manager: "hangs"}, {Manager: "lingers"},
	} {
		model(t, s, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			time.Sleep(time.Minute)
			w.expect(w.detach(fault{}), true, "")
			w.expectAsBefore()
			w.do(func() {
				if w.member && w.others() > 0 {
					w.violate("the member was not removed")
				}
			})
		})
	}
}

func TestDetachAdvisesToMoveOnlyAVoteThatAMemberHas(t *testing.T) {
	for _, role := range []string{"", "paused"} {
		for vote, want := range map[string]bool{"inside": true, "outside": false} {
			model(t, setup{Role: role, Vote: vote}, 0, func(w *world) {
				w.expect(w.attach(fault{}), true, "")
				if o := w.detach(fault{}); !o.ok() || strings.Contains(o.messages, "actfinkey") != want {
					t.Errorf("role %q, vote %s: got %v and these messages, want an actfinkey: %t\n%s",
						role, vote, o.err, want, o.messages)
				}
			})
		}
	}
}

// TestNoSlotIsLost moves a producer there and back, beginning at every point of the round.
func TestNoSlotIsLost(t *testing.T) {
	for phase := time.Duration(0); phase < 18*time.Second; phase += 1250 * time.Millisecond {
		model(t, setup{}, phase, func(w *world) {
			w.expect(w.attach(fault{}), true, "the cluster produces: it signed the block at")
			time.Sleep(phase)
			w.expect(w.detach(fault{}), true, "the old node produces: it signed the block at")
			w.do(func() {
				for i, b := range w.blocks[4:] { // after the old node's first start
					if b.slot != w.blocks[i+3].slot+1 {
						w.violate("the slot before %s was missed", slotTime(b.slot))
					}
				}
			})
		})
	}
}

// TestBusyHost: blocks that came and went between two polls count too.
func TestBusyHost(t *testing.T) {
	for phase := time.Duration(0); phase < 18*time.Second; phase += 3 * time.Second {
		model(t, setup{Busy: true, Producers: 6}, phase, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			w.expect(w.detach(fault{}), true, "")
		})
	}
}

// TestFarWindow: with 21 producers the commands do not wait for a block, and say so.
func TestFarWindow(t *testing.T) {
	model(t, setup{Producers: 21}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "the cluster is ready, but has signed no block yet: our next window begins at")
		w.expect(w.detach(fault{}), true, "the old node is ready, but has signed no block yet: our next window begins at")
	})
}

// TestAttachRollsBack: an attach that cannot work fails, and the old node signs.
func TestAttachRollsBack(t *testing.T) {
	for s, words := range map[setup]string{
		{Stop: "does nothing"}: "did not stop the old node",
		{Stop: "hangs first"}:  "did not stop the old node",
		{Restarts: "rewrites"}: "",
		{Node: "fails"}:        "nodeos failed to start under the manager",
		{Node: "mute"}:         "the cluster signed none of our last",
	} {
		model(t, s, 0, func(w *world) {
			o := w.attach(fault{})
			w.expect(o, false, words)
			w.expect(o, false, onlyOldNodeSigns)
		})
	}
}

// TestDetachRollsBack: a detach that cannot work fails, and the cluster signs.
func TestDetachRollsBack(t *testing.T) {
	for s, words := range map[setup]string{
		{Start: "dies"}:                   "the old node exited right after starting",
		{Start: "dies", Fewer: 2}:         "the old node exited right after starting",
		{Start: "does nothing"}:           "no nodeos is using",
		{Start: "other data"}:             "started a node on the wrong data",
		{OneStart: "--delete-all-blocks"}: "would be started with --delete-all-blocks again",
		{OneStart: "--snapshot"}:          "would be started with --snapshot again",
	} {
		model(t, s, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			o := w.detach(fault{})
			w.expect(o, false, words)
			w.expect(o, false, onlyClusterSigns)
		})
	}
}

// TestKilledNodeLeavesProductionToAStandby: the stop script leaves a state that neither node can use.
func TestKilledNodeLeavesProductionToAStandby(t *testing.T) {
	model(t, setup{Stop: "kills"}, 0, func(w *world) { w.expect(w.attach(fault{}), false, onlyClusterSigns) })
	model(t, setup{Stop: "kills", Fewer: 2}, 0, func(w *world) { w.expect(w.attach(fault{}), false, nobodyCanSign) })
}

// TestFailedStandbyKeepsTheQuorum: the only other member must not lose its quorum to a failed attach.
func TestFailedStandbyKeepsTheQuorum(t *testing.T) {
	model(t, setup{Role: "paused", Node: "fails", Fewer: 1}, 0, func(w *world) {
		w.expect(w.attach(fault{}), false, "m1 is leaving the cluster")
		w.expectAsBefore()
	})
}

// TestRotatedKey: detach refuses before it yields, and works once the old configuration has the new key.
func TestRotatedKey(t *testing.T) {
	model(t, setup{Rotated: true}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.do(func() { w.key = "KEY3" })
		o := w.detach(fault{})
		if w.expect(o, false, "the chain requires KEY3"); o.steps > 0 {
			t.Errorf("it did not refuse at once:\n%s", o.messages)
		}
		w.must(os.WriteFile(savedConfigPath(w.config), []byte(w.ini+"signature-provider = KEY3=KEY:secret\n"), 0o600))
		w.expect(w.detach(fault{}), true, "the old node produces")
	})
}

// TestSpareKeyBecameTheLiveOne: a node that was attached as a standby would sign now, so the cluster yields.
func TestSpareKeyBecameTheLiveOne(t *testing.T) {
	model(t, setup{Role: "spare"}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.do(func() { w.key = spareKey })
		w.expect(w.detach(fault{}), true, "the old node produces")
	})
}

// killWhen attaches and is killed at the first step at which the world fits, and continues from there.
func killWhen(t *testing.T, s setup, fits func(*world, *Record) bool, then func(*world)) {
	t.Helper()
	for at, found := 1, false; !found; at++ {
		model(t, s, 0, func(w *world) {
			if !w.attach(fault{"kill", at}).killed {
				found = true
				w.t.Fatal("no step fits")
			}
			time.Sleep(5 * time.Second)
			if r, err := ReadRecord(w.home); err == nil {
				if w.do(func() { found = fits(w, r) }); found {
					then(w)
				}
			}
		})
	}
}

func stoppedOnly(w *world, r *Record) bool { return r.Step == Stopping && w.old() == nil }

// TestDetachAfterTakeoverByHand: attach dies while it stops the old node, the operator takes over, and detaches later.
func TestDetachAfterTakeoverByHand(t *testing.T) {
	killWhen(t, setup{}, stoppedOnly, func(w *world) {
		w.byHand("takeover")
		w.do(func() { w.managerEnd = time.Now() }) // and a reboot has ended the manager
		time.Sleep(5 * time.Second)
		w.expect(w.detach(fault{}), true, "the cluster gives production back")
	})
}

// TestThirdNodeAfterAnInterruption: the operator has resumed a standby on another host. Neither side may join it.
func TestThirdNodeAfterAnInterruption(t *testing.T) {
	killWhen(t, setup{}, stoppedOnly, func(w *world) {
		w.byHand(thirdNode)
		w.expect(w.attach(fault{}), false, "another node produces for mybp")
		w.expect(w.detach(fault{}), false, "another node produces for mybp")
	})
}

// TestNoStartWithoutAYield: this member is cut off, and the others keep signing.
func TestNoStartWithoutAYield(t *testing.T) {
	model(t, setup{}, 0, func(w *world) {
		w.expect(w.attach(fault{}), true, "")
		w.do(func() { w.cutOff, w.holder = true, "m2" })
		w.expect(w.detach(fault{}), false, "the cluster may still sign")
	})
}

// TestKeepProduction leaves the old node stopped, and starts it later only after a yield.
func TestKeepProduction(t *testing.T) {
	for _, s := range []setup{{}, {Unit: true, Fewer: 1}} {
		model(t, s, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			kept := w.detachHome(fault{}, w.home, true, false)
			w.expect(kept, true, "the cluster produces: it signed")
			if text, _ := os.ReadFile(w.config); !strings.Contains(string(text), "managed-by-roundtable = "+kept.home) {
				t.Errorf("the old node could start: %q", text)
			}
			w.expect(w.detachHome(fault{}, kept.home, false, false), false, "the cluster may still sign")
			w.do(func() { w.yieldedAt = w.slot })
			w.expect(w.detachHome(fault{}, kept.home, false, true), true, "the old node produces")
			w.expect(w.detachHome(fault{}, kept.home, false, true), false, "is already detached")
		})
	}
}

func TestLeavingAfterTheClusterHasYielded(t *testing.T) {
	for _, s := range []setup{{}, {Fewer: 1}, {Fewer: 2}} {
		model(t, s, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			w.do(func() { w.yieldedAt, w.third = w.slot, true })
			w.expect(w.detachHome(fault{}, w.home, true, false), true, "a node outside the cluster is producing")
		})
	}
}

// TestRecordOfTheFirstRelease detaches with an attached.json as the first release wrote it.
func TestRecordOfTheFirstRelease(t *testing.T) {
	frozen, err := os.ReadFile("testdata/attached-v1.json")
	must(t, err)
	for _, role := range []string{"", "resumed"} {
		model(t, setup{Role: role}, 0, func(w *world) {
			w.expect(w.attach(fault{}), true, "")
			text := strings.NewReplacer("/opt/bp", w.dir, `"uid": 0`, fmt.Sprint(`"uid": `, os.Geteuid())).Replace(string(frozen))
			w.must(os.WriteFile(filepath.Join(w.home, RecordName), []byte(text), 0o600))
			w.expect(w.detach(fault{}), true, "the old node produces")
			w.expectAsBefore()
		})
	}
}

// TestFaultAtEveryStep interrupts each command at each step, and then continues in either direction.
func TestFaultAtEveryStep(t *testing.T) {
	setups := []setup{{}, {Unit: true, Fewer: 2}, {Role: "ordered", Fewer: 1}, {Start: "dies"}, {Node: "mute"}}
	if testing.Short() {
		setups = setups[:1]
	}
	for _, s := range setups {
		for _, kind := range []string{"kill", "hangup", "error"} {
			for _, then := range []string{"attach", "detach", "takeover"} {
				for _, hit := range []string{"attach", "detach"} {
					for at, more := 1, true; more && !t.Failed(); at++ {
						model(t, s, 0, func(w *world) { more = w.interrupt(hit, fault{kind, at}, then) >= at })
					}
				}
			}
		}
	}
}

// interrupt injects a fault into one command, continues, and detaches in the end. It returns that command's steps.
func (w *world) interrupt(hit string, m fault, then string) int {
	var o outcome
	if hit == "attach" {
		o = w.attach(m)
	} else if w.attach(fault{}).ok() {
		o = w.detach(m)
	}
	switch then {
	case "attach":
		w.attach(fault{})
	case "takeover":
		w.byHand(then)
	}
	w.finish()
	return o.steps
}

// finish repairs what was broken on purpose. Then detach must work.
func (w *world) finish() {
	w.do(func() {
		w.logf("repaired")
		w.Stop, w.Start, w.Node, w.Restarts, w.dirty, w.third = "", "", "", "", false, w.standby() && w.third
	})
	o := w.detach(fault{})
	if stopped, ok := errors.AsType[*Stopped](o.err); ok && strings.HasSuffix(stopped.Hint, "first run: roundtable yield") {
		w.do(func() { w.yieldedAt = w.slot }) // the member's node has failed, so detach cannot check the keys
		time.Sleep(time.Second)
		o = w.detach(fault{})
	}
	if !o.ok() && !errors.Is(o.err, errNoRecord) {
		// A command that was killed may have left a member that is removed, or a node that is about to fail.
		confirmed := false
		w.do(func() { confirmed = w.yieldedAt != 0 && needsConfirmation(o.err) })
		w.expect(w.detachHome(fault{}, w.home, false, confirmed), true, "")
	}
	w.expectAsBefore()
}

// TestSeeds runs random combinations of everything above. ROUNDTABLE_SEED repeats one.
func TestSeeds(t *testing.T) {
	from, to := uint64(1), uint64(2000)
	if seed, err := strconv.ParseUint(os.Getenv("ROUNDTABLE_SEED"), 10, 64); err == nil {
		from, to = seed, seed
	} else if testing.Short() {
		to = 100
	}
	counts := map[string]int{}
	for seed := from; seed <= to; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { runSeed(t, seed, counts) }) {
			if counts["failed"]++; counts["failed"] == 5 {
				return
			}
		}
	}
	t.Logf("%d runs: %v", to-from+1, counts)
}

func runSeed(t *testing.T, seed uint64, counts map[string]int) {
	random := rand.New(rand.NewPCG(seed, 0))
	sometimes := func(oneIn int, kinds ...string) string {
		if random.IntN(oneIn) > 0 {
			return ""
		}
		return kinds[random.IntN(len(kinds))]
	}
	s := setup{
		Fewer: max(0, random.IntN(5)-2), Producers: []int{1, 3, 3, 21}[random.IntN(4)], Unit: random.IntN(4) == 0,
		Role: sometimes(3, "resumed", "paused", "ordered", "spare"),
		Stop: sometimes(2, "does nothing", "hangs first", "gives up", "fails afterwards", "hangs afterwards",
			"waits by name", "kills by name", "kills"),
		Start:    sometimes(2, "foreground", "fails afterwards", "late", "dies", "does nothing", "other data"),
		Restarts: sometimes(6, "yes", "rewrites"), Fork: sometimes(4, "briefly", "until SIGTERM"),
		Node: sometimes(5, "slow", "fails", "mute"), Manager: sometimes(5, "foreground", "hangs", "lingers"),
		Replaced: random.IntN(6) == 0, Rotated: random.IntN(10) == 0, OneStart: sometimes(12, "--delete-all-blocks", "--snapshot"),
	}
	model(t, s, time.Duration(random.IntN(1000))*125*time.Millisecond, func(w *world) {
		for i := range 5 {
			m := fault{Kind: sometimes(1, "kill", "kill", "hangup", "error"), At: random.IntN(40)}
			name, command := "attach", w.attach
			if r, err := ReadRecord(w.home); err == nil && (r.Step == Attached || i > 0 && random.IntN(2) == 0) {
				name, command = "detach", w.detach
			}
			o := command(m)
			counts[fmt.Sprintf("%s ok=%t killed=%t", name, o.ok(), o.killed)]++
			if name == "attach" && o.ok() && s.Rotated && !w.standby() {
				w.do(func() { w.key = "KEY3" })
			}
			if action := sometimes(2, "takeover", "takeover", "wait"); o.killed && action != "" {
				w.byHand(action)
			}
		}
	})
}

// TestAResumedAttachLosesNoSlotWithoutAProducerAPI resumes a run that was killed before its stop command.
func TestAResumedAttachLosesNoSlotWithoutAProducerAPI(t *testing.T) {
	for phase := time.Duration(0); phase < 18*time.Second; phase += 3 * time.Second {
		model(t, setup{Fewer: 2}, phase, func(w *world) {
			var r *Record
			w.do(func() {
				r = w.plan().record
				w.invited = true
			})
			r.ProducerAPI = Endpoint{}
			must(w.t, r.makeHome(), r.write(Stopping), os.WriteFile(filepath.Join(w.home, "config.toml"), nil, 0o600))
			w.expect(w.attach(fault{}), true, "the cluster produces")
			w.do(func() {
				for i, b := range w.blocks[4:] { // after the old node's first start
					if b.slot != w.blocks[i+3].slot+1 {
						w.violate("the slot before %s was missed", slotTime(b.slot))
					}
				}
			})
		})
	}
}
