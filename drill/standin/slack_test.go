package standin

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"
)

// These tests hold the double to the timing that a failover in one slot rests on (facts 58 to 62). With
// ROUNDTABLE_TEST_NODEOS they hold a real nodeos to it, too. They compare the node's times with each other and with
// moments that enclose them, so a slow machine fails none.

// held is a sole producer whose signer the test can take over.
type held struct {
	*proc
	signer *rawSigner
}

// onBoth runs a test on the double and on a real nodeos. full makes every block full.
func onBoth(t *testing.T, timeout time.Duration, full bool, test func(*testing.T, held)) {
	t.Helper()
	t.Parallel()
	for _, name := range []string{"double", "nodeos"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newRawSigner(t, "tcp", "127.0.0.1:0")
			r := newRig(t, "a", writeGenesis(t), "producer-name = eosio", "signature-provider = "+devPub+"=KEOSD:http://"+s.l.Addr().String(),
				fmt.Sprint("keosd-provider-timeout = ", timeout.Milliseconds()))
			r.write("config/logging.json", twoStream)
			args := []string{"-e", "--genesis-json", r.genesis}
			fill := "--sim-full-blocks"
			if name == "nodeos" {
				if r.program, r.real = os.Getenv("ROUNDTABLE_TEST_NODEOS"), true; r.program == "" {
					t.Skip("ROUNDTABLE_TEST_NODEOS is not set")
				}
				fill = "--max-block-cpu-usage-threshold-us=400000" // more than a block has
			}
			if full {
				args = append(args, fill)
			}
			p := r.start(args...)
			p.produced(2)
			test(t, held{p, s})
		})
	}
}

// start is a `Starting block` line.
type start struct {
	num, slot uint32
	at        time.Time
}

// starts waits for n announcements of the blocks whose number matches, and returns all of them.
func (h held) starts(n int, num any) (all []start) {
	h.t.Helper()
	for _, m := range h.stdout.wait(h.t, n, fmt.Sprintf(`^debug (\S+) .*\] Starting block #(%v) (\S+) producer`, num)) {
		all = append(all, start{uint32(atoi(m[2])), nextSlot(parseTime(h.t, m[3])) - 1, parseTime(h.t, m[1])})
	}
	return all
}

// intercept returns the block of the next request, and a function that answers it.
func (h held) intercept() (block start, answer func(func(digest string) string)) {
	h.t.Helper()
	asked, answers := make(chan struct{}), make(chan func(string) string, 1)
	h.signer.set(func(digest string) string {
		h.signer.answer = h.signer.sign // under the signer's lock
		close(asked)
		select {
		case f := <-answers:
			return f(digest)
		case <-h.t.Context().Done():
			return "drop"
		}
	})
	select {
	case <-asked:
	case <-h.done:
		h.t.Fatalf("the node has ended:\n%s", tail(h.stderr.String()))
	}
	num := h.info().Head + 1 // get_info does not need the main thread
	h.stdout.wait(h.t, 1, fmt.Sprintf(`Produce block timer for %d running`, num))
	all := h.starts(1, num)
	return all[len(all)-1], func(f func(string) string) { answers <- f }
}

// producedSlot waits for a block and returns its slot.
func (h held) producedSlot(num uint32) uint32 {
	h.t.Helper()
	return nextSlot(parseTime(h.t, h.stderr.wait(h.t, 1, fmt.Sprintf(`Produced block \S+ #%d @ (\S+)`, num))[0][1])) - 1
}

func TestSlackLateSignatureCostsOnlySlotsThatAreOver(t *testing.T) {
	onBoth(t, time.Minute, false, func(t *testing.T, h held) {
		for _, late := range []time.Duration{350 * time.Millisecond, 600 * time.Millisecond} {
			b, answer := h.intercept()
			time.Sleep(time.Until(slotStart(b.slot).Add(late)))
			answered := time.Now()
			answer(h.signer.sign)
			slot, next := h.producedSlot(b.num), h.starts(1, b.num+1)[0]
			if slot != b.slot || next.slot < nextSlot(answered) || next.slot > nextSlot(next.at) || h.producedSlot(next.num) != next.slot {
				t.Errorf("%+v was signed %s late and has slot %d; then came %+v", b, late, slot, next)
			}
			t.Logf("%s late: %d slots lost", answered.Sub(slotStart(b.slot)), next.slot-b.slot-1)
		}
	})
}

func TestSlackResumeBuildsTheSlotWhoseTimeHasNotCome(t *testing.T) {
	onBoth(t, time.Minute, false, func(t *testing.T, h held) {
		h.post("/v1/producer/pause", "")
		h.stdout.wait(t, 1, `production is explicitly paused`)
		num := h.info().Head + 1
		time.Sleep(time.Until(slotStart(nextSlot(time.Now()) + 1).Add(-30 * time.Millisecond))) // after every deadline
		before := time.Now()
		h.post("/v1/producer/resume", "")
		after := time.Now()
		slot := h.producedSlot(num)
		if slot < nextSlot(before) || slot > nextSlot(after) {
			t.Errorf("resumed between %s and %s, it built the slot of %s", formatTime(before), formatTime(after), slotTime(slot))
		}
		t.Logf("resumed %s before the time of its first block", slotStart(slot).Sub(before))
	})
}

func TestSlackRefusedNodeSleepsThroughAResume(t *testing.T) {
	onBoth(t, time.Minute, false, func(t *testing.T, h held) {
		b, answer := h.intercept()
		time.Sleep(time.Until(slotStart(b.slot).Add(50 * time.Millisecond)))
		announced, wakes := len(h.starts(1, b.num)), nextSlot(time.Now())
		answer(func(string) string { return httpAnswer("500 Internal Server Error", "", "{}") })
		h.post("/v1/producer/pause", "")
		h.post("/v1/producer/resume", "")
		if again := h.starts(announced+1, b.num)[announced]; again.at.Before(slotStart(wakes)) || again.slot <= wakes {
			t.Errorf("refused before %s, it started %+v", slotTime(wakes), again)
		}
	})
}

func TestSlackProviderTimeoutHoldsTheMainThread(t *testing.T) {
	const timeout = 1600 * time.Millisecond
	onBoth(t, timeout, false, func(t *testing.T, h held) {
		b, answer := h.intercept()
		answer(func(string) string { return "" })
		impatient := http.Client{Timeout: 100 * time.Millisecond}
		if resp, err := impatient.Post("http://"+h.http+"/v1/producer/pause", "application/json", strings.NewReader("")); err == nil {
			_ = resp.Body.Close()
		}
		failed := parseTime(t, h.stdout.wait(t, 1, `^debug (\S+) .*\] Aborting block due to produce_block error`)[0][1])
		paused := parseTime(t, h.stdout.wait(t, 1, `^info  (\S+) .*\] Producer paused`)[0][1])
		if failed.Sub(b.at) < timeout || paused.Before(failed) {
			t.Errorf("%+v was given up at %s, and the node paused at %s", b, formatTime(failed), formatTime(paused))
		}
		_, conns := h.signer.seen()
		h.post("/v1/producer/resume", "")
		h.producedSlot(b.num)
		if _, now := h.signer.seen(); now != conns+1 {
			t.Errorf("%d connections after %d: the one that timed out was kept", now, conns)
		}
	})
}

func TestSlackFullBlocksRunToTheEndOfTheWindow(t *testing.T) {
	onBoth(t, time.Minute, true, func(t *testing.T, h held) {
		var most time.Duration
		until(t, "a window's first block after one that was two seconds early", func() bool {
			most = 0
			for _, b := range h.starts(1, `\d+`) {
				ahead := slotStart(b.slot).Sub(b.at)
				if ahead > time.Duration(b.slot%12+1)*slotDuration {
					t.Fatalf("%+v was started before its window", b)
				}
				if most = max(most, ahead); most > 2*time.Second && b.slot%12 == 0 {
					return true
				}
			}
			return false
		})
		// While it waits for the next window it counts as producing: a resume does not schedule anew.
		h.stdout.wait(t, 2, `Not starting block until`)
		h.post("/v1/producer/resume", "")
		if got := h.stdout.wait(t, 1, `\] (Producer resumed.*)$`)[0][1]; got != "Producer resumed." {
			t.Errorf("between two windows: %s", got)
		}
		t.Logf("up to %s ahead", most)
	})
}
