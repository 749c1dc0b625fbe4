package attach

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"roundtable/chain"
)

// meddlings are what somebody else may do to the host, before a command or between any two of its steps.
var meddlings = []string{
	"stop", "fail over", "start",
	"delete the key", "delete the account", "delete the pause", "outdate the peer", "garble", "rewrite config.ini",
	"remove the old config", "remove config.ini", "uninstall",
}

// meddle changes the host. It never makes a second node sign by itself. The world is locked.
func (w *world) meddle(kind string) {
	step := w.recordedStep()
	file := savedConfigPath(w.config)
	_, err := os.Stat(file)
	isSetAside := err == nil
	if !isSetAside {
		file = w.config
	}
	edit := func(from, to string) {
		if text, err := os.ReadFile(file); err == nil {
			w.must(os.WriteFile(file, []byte(strings.ReplaceAll(string(text), from, to)), 0o600))
		}
	}
	w.markMeddling()
	switch kind {
	case "stop", "fail over":
		// Once attach has begun to stop the node, the operator can see that, and fails over no more.
		failsOver := kind == "fail over" && step == Preparing && slices.Equal(w.signers(), []string{oldSide})
		w.tooLate = w.tooLate || (w.old() != nil && !failsOver && !w.standby())
		w.terminate(w.old(), 500*time.Millisecond)
		w.third = w.third || failsOver
	case "start":
		w.startByHand()
	case "delete the key":
		edit("signature-provider", "# signature-provider")
	case "delete the account":
		edit("producer-name", "# producer-name")
	case "delete the pause":
		if step != Returning { // otherwise its start command may be running
			edit("pause-on-startup", "# pause-on-startup")
		}
	case "outdate the peer":
		edit(relayPeer, "203.0.113.99:9876")
	case "garble":
		edit("producer-name =", "producer-name")
	case "rewrite config.ini":
		if isSetAside {
			_ = os.Remove(w.config)
			w.must(os.WriteFile(w.config, []byte(w.ini+"# from the template\n"), 0o600))
		}
	case "remove the old config":
		_ = os.Remove(file)
	case "remove config.ini":
		_ = os.Remove(w.config)
	case "uninstall":
		w.uninstalled = true
	}
}

// startByHand starts the old node in the state that it had, unless the operator can see that another node signs.
func (w *world) startByHand() {
	text, _ := os.ReadFile(w.config)
	isGuarded := strings.Contains(string(text), guardMark)
	othersMaySign := w.third || w.clusterSigns() || (w.yieldedAt == 0 && (w.member || w.others() > 0))
	if isGuarded || w.standby() || !othersMaySign {
		w.startOld(w.data).paused = w.Role == "paused" || w.Role == "ordered"
	}
}

func (w *world) recordedStep() Step {
	if r, err := ReadRecord(w.home); err == nil {
		return r.Step
	}
	return Preparing
}

func (w *world) markMeddling() {
	step := w.recordedStep()
	w.meddled = true
	w.disturbed = true
	w.tooLate = w.tooLate || (step != Preparing && step != Attached)
}

// repairFiles takes back what meddle has done to files.
func (w *world) repairFiles() {
	w.logf("repaired")
	w.uninstalled = false
	text, _ := os.ReadFile(w.config)
	_, err := os.Stat(savedConfigPath(w.config))
	file := w.config
	if err == nil || strings.Contains(string(text), guardMark) {
		file = savedConfigPath(w.config)
	}
	w.must(os.WriteFile(file, []byte(w.ini), 0o600))
}

// waitRounds lets whatever a command has set in motion play out.
func (w *world) waitRounds(n int) {
	time.Sleep(time.Duration(n*int(Round{Schedule: w.schedule}.slots())) * chain.SlotMillis * time.Millisecond)
}

// TestSeedsWithAChangingHost attaches and detaches while somebody else changes the host. The world fails the test if two
// nodes ever sign. And a command must cost no slot unless the change came after its first stop: what was wrong before
// is a reason to refuse. ROUNDTABLE_SEED repeats one run.
func TestSeedsWithAChangingHost(t *testing.T) {
	from, to := uint64(1), uint64(2000)
	if seed, err := strconv.ParseUint(os.Getenv("ROUNDTABLE_SEED"), 10, 64); err == nil {
		from, to = seed, seed
	} else if testing.Short() {
		to = 40
	}
	counts := map[string]int{}
	for seed := from; seed <= to; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { runChangingHost(t, seed, counts) }) {
			counts["failed seeds"]++
		}
	}
	t.Logf("%d runs: %v", to-from+1, counts)
	for _, outcome := range []string{"attach succeeded", "attach refused", "detach succeeded", "detach refused"} {
		if to > from && counts[outcome] == 0 {
			t.Errorf("got no %q, so the runs prove little", outcome)
		}
	}
}

func runChangingHost(t *testing.T, seed uint64, counts map[string]int) {
	random := rand.New(rand.NewPCG(seed, 1))
	pick := func(kinds ...string) string { return kinds[random.IntN(len(kinds))] }
	s := setup{
		Fewer: random.IntN(3), Producers: []int{3, 3, 3, 6}[random.IntN(4)], Unit: random.IntN(2) == 0,
		Role: pick("", "", "", "", "resumed", "paused", "ordered", "spare"), Peer: random.IntN(2) == 0,
	}
	faults := slices.Concat(meddlings, []string{"error", "error", "misread", "", "", ""})
	model(t, s, time.Duration(random.IntN(300))*125*time.Millisecond, func(w *world) {
		for range 6 {
			var plan *Plan
			var step Step
			w.do(func() {
				step = w.recordedStep()
				if random.IntN(3) == 0 {
					w.repairFiles()
					w.startByHand()
				}
			})
			w.waitRounds(1)
			w.do(func() {
				old := w.old()
				isUsable := old != nil && old.works(time.Now()) && old.stuckAt == 0 && len(old.settings) > 0
				if step == Preparing && isUsable && (w.standby() || slices.Contains(w.signers(), oldSide)) {
					plan = w.plan()
				}
				w.tooLate = len(w.signers()) == 0 || (step != Preparing && step != Attached)
				if random.IntN(3) == 0 { // for attach, while its question is open
					kind := pick(meddlings...)
					w.logf("*** %s", kind)
					w.meddle(kind)
				}
			})
			time.Sleep(time.Duration(random.IntN(8)) * time.Second)
			m := fault{Kind: pick(faults...), At: 1 + random.IntN(30)}
			switch m.Kind {
			case "":
				m.At = 0
			case "misread":
				m.At = 1 + m.At/3
			}
			counts[w.commandOnChangingHost(m, plan, step, random.IntN(4) == 0)]++
			if w.promoted { // its role is no longer that of the setup
				return
			}
		}
	})
}

// commandOnChangingHost runs the command that is due, or with turn the other one, and returns how it ended.
func (w *world) commandOnChangingHost(m fault, plan *Plan, step Step, turn bool) string {
	var missed int
	var hadOldNode bool
	w.do(func() {
		missed = w.missed
		hadOldNode = w.old() != nil
	})
	name := "attach"
	var o outcome
	switch {
	case plan != nil && !turn:
		o = w.attachWith(m, plan)
	case step != Preparing && step != Attached && turn:
		o = w.attach(m)
	default:
		name = "detach"
		o = w.detach(m)
	}
	if errors.Is(o.err, errNoRecord) {
		return "nothing to do"
	}
	w.waitRounds(2)
	result := " succeeded"
	w.do(func() {
		if !w.tooLate && w.missed > missed {
			w.violate("%s cost %d slots, and returned: %v", name, w.missed-missed, o.err)
		}
		startedByUs := strings.Contains(o.messages, "starting the old node")
		if step == Preparing && !hadOldNode && m.Kind != "start" && startedByUs {
			w.violate("%s started a node that it had not stopped", name)
		}
		if o.err != nil && w.tooLate {
			result = " failed"
		} else if o.err != nil {
			result = " refused"
		}
	})
	return name + result
}
