package standin

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/chain/k1"
)

// These tests check facts of docs/design/standin.md from outside. They assert orders and lower bounds of times, so a
// slow machine fails none.

// oneStream sends every line to standard error, which shows the order between the two loggers.
var oneStream = strings.Replace(twoStream, `"appenders":["o"]`, `"appenders":["e"]`, 1)

// eachProgram runs a test on the stand-in and on a real nodeos. launch starts a node with a new chain.
func eachProgram(t *testing.T, test func(t *testing.T, launch func(config string, flags ...string) *proc)) {
	t.Helper()
	t.Parallel()
	for _, name := range []string{"double", "nodeos"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRig(t, "a", writeGenesis(t))
			r.write("config/logging.json", oneStream)
			base := []string{"--genesis-json", r.genesis}
			if name == "nodeos" {
				if r.program, r.real = os.Getenv("ROUNDTABLE_TEST_NODEOS"), true; r.program == "" {
					t.Skip("ROUNDTABLE_TEST_NODEOS is not set")
				}
				base = append(base, "--chain-state-db-guard-size-mb=1",
					"--resource-monitor-not-shutdown-on-threshold-exceeded")
			}
			test(t, func(config string, flags ...string) *proc {
				r.config = []string{config}
				return r.start(args(base, flags)...)
			})
		})
	}
}

// slotLines gives a letter to each line whose order matters. The first group is always the time of the line.
var slotLines = map[byte]*regexp.Regexp{
	'S': mainLine("debug", "producer_plugin", "start_block",
		`Starting block #(\d+) (?:at )?(\S+) producer eosio(?:, deadline (\S+))?$`),
	'T': mainLine("debug", "producer_plugin", `\S+`, `Produce block timer for (\d+) running at \S+$`),
	'P': mainLine("info ", `\w+`, `\S+`, `Produced block [0-9a-f]{16}\.\.\. #(\d+) @ (\S+) signed by eosio `),
	'E': mainLine("warn ", "producer_plugin", "maybe_produce_block", `3120003 no_lease: refused$`),
	'A': mainLine("debug", "producer_plugin", `\S+`, `Aborting block due to produce_block error$`),
	'W': mainLine("debug", "producer_plugin", `\S+`, `Not starting block until \S+$`),
	'y': mainLine("debug", "producer_plugin", `\S+`, `Producing Block #(\d+) returned: true$`),
	'n': mainLine("debug", "producer_plugin", `\S+`, `Producing Block #(\d+) returned: false$`),
	'(': mainLine("info ", "producer_plugin", "pause", `Producer paused\.$`),
	'N': mainLine("warn ", "producer_plugin", `\S+`, `Not producing block because production is explicitly paused, `),
	')': mainLine("info ", "producer_plugin", "resume", `Producer resumed\. Scheduling production\.$`),
}

func mainLine(level, file, function, message string) *regexp.Regexp {
	return regexp.MustCompile(fmt.Sprintf(`^%s (\S+) nodeos +%s\.cpp:\d+ +%s +\] %s`, level, file, function, message))
}

// spell returns the letters of a log's lines, and the groups of each.
func spell(log string) (letters string, groups [][]string) {
	for line := range strings.SplitSeq(log, "\n") {
		for letter, pattern := range slotLines {
			if m := pattern.FindStringSubmatch(line); m != nil {
				letters, groups = letters+string(letter), append(groups, m[1:])
			}
		}
	}
	return letters, groups
}

// refusingSigner refuses the third request. asked returns the times of all requests.
func refusingSigner(t *testing.T) (config string, asked func() []time.Time) {
	t.Helper()
	s := newRawSigner(t, "tcp", "127.0.0.1:0")
	var times []time.Time // under the signer's lock
	s.set(func(digest string) string {
		if times = append(times, time.Now()); len(times) == 3 {
			return httpAnswer("500 Internal Server Error", "",
				`{"error":{"code":3120003,"name":"no_lease","what":"refused","details":[]}}`)
		}
		return s.sign(digest)
	})
	config = fmt.Sprintf("producer-name = eosio\nsignature-provider = %s=KEOSD:http://%s\n"+
		"keosd-provider-timeout = 60000", devPub, s.l.Addr())
	return config, func() []time.Time {
		s.mu.Lock()
		defer s.mu.Unlock()
		return slices.Clone(times)
	}
}

// TestOrderAndLeadTimesOfASlot goes through a whole window with a refusal, and then through a pause.
func TestOrderAndLeadTimesOfASlot(t *testing.T) {
	eachProgram(t, func(t *testing.T, launch func(string, ...string) *proc) {
		config, asked := refusingSigner(t)
		p := launch(config, "-e")
		p.produced(1)
		p.produced(7)
		p.produced(14)
		p.post("/v1/producer/pause", "")
		p.stderr.wait(t, 3, "explicitly paused")
		before := strings.Count(p.stderr.String(), "Produced block")
		p.post("/v1/producer/resume", "")
		p.produced(before + 2)
		if code := p.term(); code != 0 {
			t.Errorf("got exit code %d, want 0", code)
		}

		letters, groups := spell(p.stderr.String())
		// W after P: the next window has not begun. The pause may come during that wait.
		const blocks, last = `(TP(Sy|WyW*S))`, `(TPWyW*)?`
		const want = `^S` + blocks + `{2}TEAWnW*S` + blocks + `+` + last +
			`\((TPNSy)?(NS)+\)W*S` + blocks
		if !regexp.MustCompile(want).MatchString(letters) {
			t.Fatalf("got the lines %s, want %s (see slotLines)", letters, want)
		}

		requests, attempts := asked(), 0
		if got, want := len(requests), strings.Count(letters, "T"); got != want {
			t.Fatalf("got %d requests, want one for each of the %d timer lines", got, want)
		}
		var announced []string // time, number, slot, deadline
		var refused time.Time
		for i, g := range groups {
			at := parseTime(t, g[0])
			switch letters[i] {
			case 'S':
				announced = g
				if slot := parseTime(t, g[2]); !refused.IsZero() {
					wake := slotStart(nextSlot(refused))
					if at.Before(wake) || !slot.After(wake) {
						t.Errorf("got %v after a refusal, want a later slot, from %s on", g, formatTime(wake))
					}
					refused = time.Time{}
				}
			case 'T':
				slot := nextSlot(parseTime(t, announced[2])) - 1
				due := slotStart(slot).Add(-37500 * time.Microsecond * time.Duration(slot%12+1))
				if got, want := announced[3], formatTime(due); got != want {
					t.Errorf("block %s: got the deadline %s, want %s", g[1], got, want)
				}
				if g[1] != announced[1] || at.Before(due.Add(-2*time.Millisecond)) {
					t.Errorf("got the timer %v, want block %s, not before %s", g, announced[1], formatTime(due))
				}
				opens := slotStart(slot - 1)
				if begun := parseTime(t, announced[0]); slot%12 == 0 && begun.Before(opens) {
					t.Errorf("got a window that begins at %s, want %s or later", announced[0], formatTime(opens))
				}
				outcome := parseTime(t, groups[i+1][0]).Add(time.Millisecond) // the log cuts off the rest
				if got := requests[attempts]; got.Before(at) || got.After(outcome) {
					t.Errorf("block %s: got the request at %s, want it between %s and %s",
						g[1], formatTime(got), g[0], formatTime(outcome))
				}
				if letters[i+1] == 'E' {
					refused = requests[attempts]
				}
				attempts++
			case 'P':
				if !slices.Equal(g[1:3], announced[1:3]) {
					t.Errorf("got the block %v, want the announced %v", g[1:3], announced[1:3])
				}
			}
		}
	})
}

func TestReasonsNotToProduce(t *testing.T) {
	t.Parallel()
	other, err := k1.Generate(strings.NewReader(strings.Repeat("x", 64)))
	if err != nil {
		t.Fatal(err)
	}
	otherKey := fmt.Sprintf("producer-name = eosio\nsignature-provider = %s=KEOSD:http://%s",
		other.Public(), newRawSigner(t, "tcp", "127.0.0.1:0").l.Addr())
	const noAge = "--max-irreversible-block-age=0"
	// Each case also has the reasons of the cases below it.
	for _, c := range []struct{ name, config, flags, level, reason, paused string }{
		{"stale", otherKey, "-x " + noAge, "error", "stale production not enabled", "true"},
		{"no key", otherKey, "-e -x " + noAge, "error", `I don't have any private keys relevant to authority: ` +
			`\[0,\{"threshold":1,"keys":\[\{"key":"` + devPub + `","weight":1\}\]\}\]`, "true"},
		{"paused", keyConfig, "-e -x " + noAge, "warn ", "production is explicitly paused", "true"},
		{"old", keyConfig, "-e " + noAge, "error", `the irreversible block is too old \[age:\d+s, max:0s\]`, "false"},
	} {
		t.Run(c.name, func(t *testing.T) {
			eachProgram(t, func(t *testing.T, launch func(string, ...string) *proc) {
				p := launch(c.config, strings.Fields(c.flags)...)
				message := "Not producing block because " + c.reason + `, block \S+$`
				p.stderr.wait(t, 3, mainLine(c.level, "producer_plugin", `\S+`, message).String())
				p.stderr.wait(t, 3, `\] Starting block #2 `)
				if _, got := p.post("/v1/producer/paused", ""); got != c.paused {
					t.Errorf("paused: got %s, want %s", got, c.paused)
				}
				if log := p.stderr.String(); strings.Contains(log, "Produce block timer") {
					t.Errorf("got a timer line, want none:\n%s", tail(log))
				}
			})
		})
	}
}

func TestTerminateAtBlock(t *testing.T) {
	eachProgram(t, func(t *testing.T, launch func(string, ...string) *proc) {
		p := launch(keyConfig, "-e", "--terminate-at-block=4")
		p.stderr.wait(t, 1, `^info .*\] Block 4 reached configured maximum block 4; terminating$`)
		if code := p.wait(); code != 0 {
			t.Errorf("got exit code %d, want 0", code)
		}
		if got := strings.Count(p.stderr.String(), "Produced block"); got != 3 {
			t.Errorf("got %d blocks, want 3", got)
		}
	})
}

func TestLeapRetriesAtOnce(t *testing.T) {
	t.Parallel()
	config, _ := refusingSigner(t)
	r := newRig(t, "a", writeGenesis(t), config)
	r.write("config/logging.json", oneStream)
	p := r.start("-e", "--genesis-json", r.genesis, "--sim-leap")
	p.stderr.wait(t, 4, `produce_block +\] Produced block `)
	p.stderr.wait(t, 2, `\] Starting block #4 at \S+ producer eosio$`)
	const want = `^W*S(TP(Sy|W+yW*S)){2}TEASnTP`
	if got, _ := spell(p.stderr.String()); !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("got the lines %s, want %s (see slotLines)", got, want)
	}
}

func TestLeapServesRequestsWhileEveryBlockFails(t *testing.T) {
	t.Parallel()
	signer := newRawSigner(t, "tcp", "127.0.0.1:0")
	signer.set(func(string) string { return httpAnswer("500 Internal Server Error", "", "{}") })
	r := newRig(t, "a", writeGenesis(t), keosdConfig("http://"+signer.l.Addr().String()))
	p := r.start("-e", "--genesis-json", r.genesis, "--sim-leap", "--sim-full-blocks") // each block is due at once
	p.stderr.wait(t, 3, `maybe_produce_block`)
	client := http.Client{Timeout: 30 * time.Second}
	answer, err := client.Post("http://"+r.http+"/v1/producer/pause", "application/json", nil)
	if err != nil {
		t.Fatalf("pause: got %v, want an answer", err)
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusCreated {
		t.Errorf("pause: got status %d, want 201", answer.StatusCode)
	}
}

// rivals returns two signed blocks on a new chain's first block. ahead is for a slot that comes in six seconds, and
// winner, which wins the tie between them, for one that is over.
func rivals(t *testing.T, p *proc) (ahead, winner *Block) {
	t.Helper()
	key, err := k1.ParsePrivate(devPriv)
	if err != nil {
		t.Fatal(err)
	}
	p.stderr.wait(t, 1, `for API categories`)
	info := p.info()
	first := Header{Slot: nextSlot(time.Now()) + 11, Producer: "eosio", TrxRoot: trxRoot(nil, nil)}
	if err := first.Previous.UnmarshalText([]byte(info.HeadID)); err != nil {
		t.Fatal(err)
	}
	second := first
	second.Slot = nextSlot(parseTime(t, info.HeadTime))
	for !second.ID().less(first.ID()) {
		first.ActionRoot, second.ActionRoot = first.ID(), second.ID()
	}
	signed := func(h Header) *Block {
		b := &Block{Header: h}
		b.Sigs = []string{key.Sign(b.Digest(false)).String()}
		return b
	}
	return signed(first), signed(second)
}

// feed connects as a peer and returns a function that sends a block and waits for a line.
func feed(t *testing.T, p *proc) func(b *Block, line string) {
	t.Helper()
	conn, err := net.Dial("tcp", p.p2p)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return func(b *Block, line string) {
		t.Helper()
		if err := WriteMessage(conn, msgBlock, b); err != nil {
			t.Fatal(err)
		}
		p.stderr.wait(t, 1, line)
	}
}

// TestNoSlotIsSignedAgainAfterAForkSwitch also shows that a fresh block ends "stale production not enabled".
func TestNoSlotIsSignedAgainAfterAForkSwitch(t *testing.T) {
	t.Parallel()
	r := newRig(t, "a", writeGenesis(t), keyConfig)
	r.write("config/logging.json", oneStream)
	p := r.start("-x", "--genesis-json", r.genesis)
	ahead, winner := rivals(t, p)
	send := feed(t, p)
	send(ahead, `Received block \S+ #2 (?s:.*)\] Starting block #3 `+slotTime(ahead.Slot+1))
	send(winner, `successfully switched fork`)
	p.post("/v1/producer/resume", "")
	early := time.Now().Before(slotStart(ahead.Slot))
	p.produced(1)
	if got := p.readLedger()[0]; got.Slot <= ahead.Slot || got.Num != 3 {
		t.Errorf("got block %d in slot %d, want block 3 after slot %d", got.Num, got.Slot, ahead.Slot)
	}
	if early {
		p.stderr.wait(t, 1, `^error .*\] Not producing block because "eosio" signed a block at the next block time or `+
			`later \(`+slotTime(ahead.Slot)+`\) than the pending block time \(\S+\)$`)
	}
}

func TestLeapNamesItsHeadAfterAWorseBlock(t *testing.T) {
	t.Parallel()
	r := newRig(t, "a", writeGenesis(t), keyConfig)
	r.write("config/logging.json", oneStream)
	p := r.start("-e", "--genesis-json", r.genesis, "--sim-leap", "-x")
	loser, winner := rivals(t, p)
	send := feed(t, p)
	report := func(words string, b *Block) string {
		return mainLine("info ", "producer_plugin", "on_incoming_block",
			words+" "+b.ID().Short()+`\.\.\. #2 @ `+slotTime(b.Slot)+` signed by eosio \[trxs: 0, `).String()
	}
	send(winner, report("Received block", winner))
	send(loser, report("Received block", loser)+`(?s:.*)`+report("Block not applied to head", winner))
}
