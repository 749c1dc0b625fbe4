package observe

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/internal/logkey"
	"roundtable/test/box"
)

// logged is a line of a manager's log.
type logged struct {
	level, msg, part string
	keys             []string
	attrs            map[string]any
	text             string
	bad              error
}

func (l logged) has(key string, value any) bool { return l.attrs[key] == value }

// period returns the time of the line, extended into the past by how late the line may follow its cause.
func (l logged) period(t *testing.T, delay time.Duration) stall.Period {
	t.Helper()
	at := box.ParseTime(t, fmt.Sprint(l.attrs["time"]))
	return stall.Period{From: at.Add(-delay), To: at}
}

// parseJSON parses a line and refuses repeated keys, because the second one would hide the first.
func parseJSON(line []byte) (logged, error) {
	l := logged{text: string(line)}
	d := json.NewDecoder(bytes.NewReader(line))
	if _, err := d.Token(); err != nil {
		return l, err
	}
	for d.More() {
		key, err := d.Token()
		if err != nil {
			return l, err
		}
		if slices.Contains(l.keys, key.(string)) {
			return l, fmt.Errorf("the key %q is there twice", key)
		}
		l.keys = append(l.keys, key.(string))
		var skip json.RawMessage
		if err := d.Decode(&skip); err != nil {
			return l, err
		}
	}
	if err := json.Unmarshal(line, &l.attrs); err != nil {
		return l, err
	}
	l.level, _ = l.attrs["level"].(string)
	l.msg, _ = l.attrs["msg"].(string)
	l.part, _ = l.attrs[logkey.Part].(string)
	return l, nil
}

// logs reads every member's log, starting after the lines of an earlier call.
func (b *sandbox) logs(from map[string]int) map[string][]logged {
	b.T.Helper()
	all := map[string][]logged{}
	for _, m := range b.Members {
		text, err := os.ReadFile(filepath.Join(m.Home, "manager.log"))
		box.Must(b.T, err)
		n := 0
		for s := bufio.NewScanner(bytes.NewReader(text)); s.Scan(); n++ {
			if n < from[m.ID] {
				continue
			}
			l, err := parseJSON(s.Bytes())
			l.bad = err
			all[m.ID] = append(all[m.ID], l)
		}
	}
	return all
}

// mark is a position in the logs.
type mark struct {
	lines map[string]int
}

// mark returns the current ends of the logs.
func (b *sandbox) mark() mark {
	m := mark{map[string]int{}}
	for id, list := range b.logs(nil) {
		m.lines[id] = len(list)
	}
	return m
}

// want is the expected number of a line in a member's log since a mark.
type want struct {
	member string
	level  string
	msg    string
	key    string // key that must have the value; "": none
	value  any
	times  int // exact number, or some
}

// some is one or more: under load a change may be repeated automatically. wellFormed still requires one line for each.
const some = -1

// said waits until each of these lines exists, and fails if any occurs more often. All members learn of an event in the cluster a moment later.
func (b *sandbox) said(t *testing.T, since mark, wants ...want) {
	t.Helper()
	var logs map[string][]logged
	count := func(w want) (events []stall.Period, lines string) {
		for _, l := range logs[w.member] {
			if l.msg == w.msg {
				lines += "\n" + l.text
			}
			if l.msg == w.msg && l.level == w.level && (w.key == "" || l.has(w.key, w.value)) {
				events = append(events, l.period(t, 0))
			}
		}
		return events, lines
	}
	// Gossip suspects a silent manager for 8 s (four probes) before it declares it dead, after one or two initial probes.
	box.Eventually(t, 30*time.Second, "the lines of the log", func(context.Context) error {
		logs = b.logs(since.lines)
		for _, w := range wants {
			events, lines := count(w)
			if n := len(events); n < w.times || w.times == some && n == 0 {
				return fmt.Errorf("%s: %d of %d lines %s %q (%s=%v), but%s", w.member, n, w.times, w.level, w.msg, w.key, w.value, lines)
			}
		}
		return nil
	})
	for _, w := range wants {
		if !bytes.Contains(logReference(t), []byte("`"+w.msg+"`")) {
			t.Errorf("docs/reference/log.md does not tell of %q", w.msg)
		}
		if events, lines := count(w); len(events) != w.times && w.times != some {
			box.ErrorUnlessSurplusStalled(t, events, w.times, "%s: %d lines %s %q (%s=%v), not %d:%s",
				w.member, len(events), w.level, w.msg, w.key, w.value, w.times, lines)
		}
	}
}

func logReference(t *testing.T) []byte {
	t.Helper()
	text, err := os.ReadFile("../../docs/reference/log.md")
	box.Must(t, err)
	return text
}

// TestKeysAreTold requires every key of package logkey in the reference.
func TestKeysAreTold(t *testing.T) {
	code, err := os.ReadFile("../../internal/logkey/logkey.go")
	box.Must(t, err)
	keys := regexp.MustCompile(`= "([a-z_]+)"`).FindAllSubmatch(code, -1)
	if len(keys) < 10 {
		t.Fatalf("only %d keys", len(keys))
	}
	for _, key := range keys {
		if !bytes.Contains(logReference(t), append(append([]byte("`"), key[1]...), '`')) {
			t.Errorf("docs/reference/log.md does not tell of the key %s", key[1])
		}
	}
}

const (
	info = "INFO"
	warn = "WARN"
	fail = "ERROR"
)

// TestLog causes every kind of change, and expects one line for each in the log of the affected member.
func TestLog(t *testing.T) {
	short(t)
	t.Parallel()
	at := mark{}
	b := start(t, drill.Options{Env: []string{"ROUNDTABLE_MANAGER_LOG_FORMAT=json"}})
	for _, m := range b.Members {
		b.said(t, at, want{m.ID, info, "node started, paused", "", nil, 1}, want{m.ID, info, "member joined", logkey.Subject, m.ID, 1})
	}
	b.quiet(t, 30)

	o := b.View()
	from, to := o.Holder(), b.bystander()
	third := b.Other(from, to.ID)
	at = b.mark()
	b.HandOver(third, to.ID)
	b.said(t, at,
		want{from, info, "lease transferred", logkey.Subject, to.ID, 1}, want{to.ID, info, "lease transferred", logkey.Subject, to.ID, 1},
		want{third.ID, info, "lease transferred", "", nil, 0},
		want{third.ID, info, "operation started", logkey.By, third.ID, 1}, want{to.ID, info, "operation started", logkey.By, third.ID, 1},
		want{to.ID, info, "operation done", "", nil, 1},
		want{from, info, "node paused", "", nil, 1}, want{to.ID, info, "node resumed", "", nil, 1})

	at = b.mark()
	b.TransferLeadership(third, to.ID)
	for _, m := range b.Members {
		b.said(t, at, want{m.ID, info, "new leader", logkey.Leader, to.ID, some})
	}

	at = b.mark()
	b.maintenance(to, true, "")
	b.maintenance(to, false, "")
	b.maintenance(to, true, third.ID)
	b.maintenance(to, false, third.ID)
	for _, m := range b.Members {
		own := 2
		if m.ID == from {
			own = 0
		}
		b.said(t, at, want{m.ID, info, "cluster set", "", nil, 2}, want{m.ID, info, "member set", logkey.Subject, third.ID, own})
	}

	at = b.mark()
	box.Must(t, b.NodeExit(t.Context(), third))
	b.AwaitHealthy()
	b.said(t, at, // it left a dirty database, so it starts twice
		want{third.ID, warn, "node ended", "cause", "killed", 1}, want{third.ID, warn, "node ended", "cause", "dirty", 1}, want{third.ID, warn, "node ended", "", nil, 2},
		want{third.ID, info, "node started, paused", "", nil, 2}, want{third.ID, info, "node is up", "", nil, 1},
		want{from, warn, "node ended", "", nil, 0}, want{to.ID, warn, "node ended", "", nil, 0})

	o = b.View()
	holder := b.holder() // also the leader, unless load has moved leadership
	at = b.mark()
	box.Must(t, b.KillMember(t.Context(), holder))
	b.AwaitOtherHolder(holder.ID)
	after := b.View()
	for _, m := range b.Members {
		if m == holder {
			continue
		}
		wants := []want{{m.ID, info, "gossip: manager", logkey.Peer, holder.ID, some}}
		if o.Leader == holder.ID {
			wants = append(wants, want{m.ID, info, "new leader", "", nil, some})
		}
		if m.ID == after.Holder() {
			wants = append(wants, want{m.ID, info, "lease granted", logkey.Subject, m.ID, some})
		} else if m.ID != after.Leader && after.Lease.Epoch == o.Lease.Epoch+1 {
			wants = append(wants, want{m.ID, info, "lease granted", "", nil, 0})
		}
		b.said(t, at, wants...)
	}
	at = b.mark()
	box.Must(t, b.StartMember(holder))
	b.AwaitHealthy()
	b.said(t, at, want{holder.ID, info, "member started", logkey.Subject, holder.ID, 1}, want{holder.ID, info, "lease granted", "", nil, 0}) // from its previous run

	b.wellFormed(t)
	at = b.mark()
	m := b.bystander()
	box.Must(t, b.StepClock(m, 2*time.Second)) // also ends the process, with a clear message on stderr
	b.said(t, at, want{m.ID, fail, "gate sealed until restart", "", nil, 1})
}

var blockLine = regexp.MustCompile(`^(Produced|Received) block `)

// quiet requires that nothing above debug is logged, but for nodeos' blocks, while nothing happens for some slots; on a
// busy machine the raft group may have problems meanwhile, but not one line per slot.
func (b *sandbox) quiet(t *testing.T, slots uint64) {
	t.Helper()
	began := time.Now()
	at := b.mark()
	box.AwaitSlot(drill.SlotNow() + slots)
	for id, list := range b.logs(at.lines) {
		var troubles []stall.Period
		for _, l := range list {
			switch {
			case l.level == "DEBUG":
			case l.part == "nodeos" && l.period(t, 0).To.Before(began): // it was held back in case more lines follow
			case l.part == "nodeos" && blockLine.MatchString(l.msg):
			case l.part == "raft" || l.part == "cluster" || l.part == "gossip":
				troubles = append(troubles, l.period(t, 0))
			default:
				box.ErrorUnlessStalledAt(t, []stall.Period{l.period(t, box.WindowTime)}, "%s says in plain production: %s", id, l.text)
			}
		}
		if limit := int(slots) / 4; len(troubles) > limit {
			box.ErrorUnlessSurplusStalled(t, troubles, limit, "%s has %d lines about the raft group in %d slots", id, len(troubles), slots)
		}
	}
}

// keyName matches a valid key.
var keyName = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

// wellFormed checks every line.
func (b *sandbox) wellFormed(t *testing.T) {
	t.Helper()
	for id, list := range b.logs(nil) {
		seen, losses := map[string]bool{}, 0
		for _, l := range list {
			once := ""
			switch {
			case l.msg == "no leader": // the same member may lead again in the same term: after a transfer without a new leader
				losses++
			case l.msg == "starting": // the leader may have outlived this member's former process
				losses++
			case l.attrs[logkey.Event] != nil:
				once = fmt.Sprint(l.msg, l.attrs[logkey.Index], l.attrs[logkey.Subject])
			case l.msg == "new leader":
				once = fmt.Sprint(l.msg, l.attrs[logkey.Term], l.attrs[logkey.Leader], losses)
			}
			if once != "" && seen[once] {
				t.Errorf("%s says it twice: %s", id, l.text)
			}
			seen[once] = true
			if l.bad != nil {
				t.Errorf("%s: %v: %s", id, l.bad, l.text)
				continue
			}
			if !l.has(logkey.Member, id) {
				t.Errorf("%s: a line of %v: %s", id, l.attrs[logkey.Member], l.text)
			}
			for _, key := range l.keys {
				if !keyName.MatchString(key) {
					t.Errorf("%s: the key %q: %s", id, key, l.text)
				}
			}
			if slices.Contains(l.keys, "error") {
				t.Errorf("%s: an error stands under %q: %s", id, logkey.Err, l.text)
			}
		}
	}
}

// textLine matches a line in text format.
var textLine = regexp.MustCompile(`^time=\S+ level=(DEBUG|INFO|WARN|ERROR) msg=("(\\.|[^"\\])*"|[^ "]+) member=m\d( [a-zA-Z0-9_.-]+=("(\\.|[^"\\])*"|[^ "]*))*$`)

// plainText requires every line of the logs to be in slog's text format.
func (b *sandbox) plainText(t *testing.T) {
	t.Helper()
	for _, m := range b.Members {
		text, err := os.ReadFile(filepath.Join(m.Home, "manager.log"))
		box.Must(t, err)
		n := 0
		for line := range strings.Lines(string(text)) {
			if n++; !textLine.MatchString(strings.TrimSuffix(line, "\n")) {
				t.Errorf("%s, line %d is in no text format: %s", m.ID, n, line)
			}
		}
		if n == 0 {
			t.Errorf("%s logged nothing", m.ID)
		}
	}
}
