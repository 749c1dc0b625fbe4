package page_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"roundtable/api"
	"roundtable/chain"
	"roundtable/fsm"
	"roundtable/web"
)

// stage serves the page with answers that a test makes up: for states that a real cluster is seldom in.
type stage struct {
	*httptest.Server
	state   atomic.Pointer[func() api.Overview] // nil: no answer
	events  atomic.Pointer[[]api.Event]
	session atomic.Pointer[api.Session] // nil: 401
}

func newStage(t *testing.T) *stage {
	t.Helper()
	s := &stage{}
	s.events.Store(&[]api.Event{})
	s.session.Store(&api.Session{Actor: "token:ana", Role: api.Operate, Login: true})
	answer := func(f func() any) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) {
			v := f()
			switch {
			case s.session.Load() == nil:
				w.WriteHeader(http.StatusUnauthorized)
				v = map[string]any{"error": api.Error{Code: "unauthenticated", Message: "this needs a token"}}
			case v == nil:
				w.WriteHeader(http.StatusBadGateway)
			}
			body, err := json.Marshal(v)
			if err != nil {
				t.Error(err)
			}
			_, _ = w.Write(body) // the browser may have left the page
		}
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { web.Serve(w, r, "") })
	mux.HandleFunc("GET /page/{name}", func(w http.ResponseWriter, r *http.Request) {
		if !web.Serve(w, r, r.PathValue("name")) {
			http.NotFound(w, r)
		}
	})
	mux.HandleFunc("GET /session", answer(func() any { return s.session.Load() }))
	mux.HandleFunc("GET /cluster/history", answer(func() any { return *s.events.Load() }))
	mux.HandleFunc("GET /cluster", answer(func() any {
		if f := s.state.Load(); f != nil {
			return (*f)()
		}
		return nil
	}))
	s.Server = httptest.NewServer(mux)
	t.Cleanup(s.Close)
	return s
}

func stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }

var digits = regexp.MustCompile(`\d+`)

var trees = strings.Fields("alder ash aspen beech birch cedar cypress elm fir hazel mybp larch linden maple oak olive pine poplar rowan spruce willow")

// healthy is a cluster where nothing is wrong. The chain has n producers; at is the place in the round, in slots after our window's begin.
func healthy(n int, at float64, ours ...string) func() api.Overview {
	if len(ours) == 0 {
		ours = []string{"mybp"}
	}
	schedule := trees[:n]
	switch {
	case n == 1:
		schedule = ours
	case n < 11:
		schedule = append([]string{ours[0]}, trees[:n-1]...)
	}
	start := time.Now() // and it stays then, so that each picture shows the same
	first := 0
	for i, p := range schedule {
		if p == ours[0] {
			first = i
		}
	}
	// The round began so that our window has run for `at` slots when the test starts.
	begun := start.Add(-time.Duration(at*500)*time.Millisecond - time.Duration(first)*6*time.Second)
	begun = begun.Truncate(500 * time.Millisecond)
	isOurs := func(p string) bool {
		for _, o := range ours {
			if o == p {
				return true
			}
		}
		return false
	}
	return func() api.Overview {
		now := start
		o := api.Overview{Cluster: "eos", ChainID: strings.Repeat("ab", 32), Producers: ours, Member: "m1", At: stamp(now), Leader: "m1", Term: 12, Alerts: []api.Alert{}, Operations: []api.Operation{}}
		slot := chain.SlotAt(now.UnixMilli())
		o.Lease = api.Lease{Epoch: 41, Holder: "m1", First: slot - 900, Last: slot + 8, Slot: slot, SlotsLeft: 8, Reason: "the lease is held"}
		turn := func(k int) api.Turn { // the k-th window since the round began
			at := begun.Add(time.Duration(k) * 6 * time.Second)
			p := schedule[((k%len(schedule))+len(schedule))%len(schedule)]
			return api.Turn{Producer: p, First: chain.SlotAt(at.UnixMilli()), FirstAt: stamp(at), Seconds: max(0, at.Sub(now).Seconds()), Ours: isOurs(p)}
		}
		k := int(now.Sub(begun) / (6 * time.Second))
		current := turn(k)
		current.Slot = int(now.Sub(begun)%(6*time.Second)/(500*time.Millisecond)) + 1
		r := api.Round{Version: 1, Schedule: slices.Clone(schedule), Now: &current, Producers: []api.ProducerRound{}, Windows: []api.Window{}}
		for _, p := range ours {
			r.Producers = append(r.Producers, api.ProducerRound{Producer: p, State: fsm.ProducingNow, InSchedule: true})
		}
		if current.Ours {
			signed := current.Slot - 1
			r.Current = &api.Window{Producer: current.Producer, First: current.First, FirstAt: current.FirstAt, Due: 12, Signed: signed, Slots: strings.Repeat("s", signed) + strings.Repeat(".", 12-signed)}
		}
		for i := k + 1; r.Next == nil; i++ {
			if next := turn(i); next.Ours {
				r.Next = &next
			}
		}
		for i := k - 1; len(r.Windows) < 32; i-- {
			if past := turn(i); past.Ours {
				r.Windows = append(r.Windows, api.Window{Producer: past.Producer, First: past.First, FirstAt: past.FirstAt, Due: 12, Signed: 12, Slots: strings.Repeat("s", 12)})
			}
		}
		r.Windows[3].Signed, r.Windows[3].Missed, r.Windows[3].Slots = 8, 4, "ssssssssmmmm"
		r.Day, r.Week = api.Total{Due: 8228, Signed: 8224, Missed: 4}, api.Total{Due: 57600, Signed: 57596, Missed: 4}
		o.Round = r
		for i, id := range []string{"m1", "m2", "m3"} {
			o.Members = append(o.Members, api.Member{
				ID: id, Role: api.RoleStandby, Alive: true, Fit: true, Node: "running", Head: api.Block{Num: uint32(418204117 + now.Unix()%1000*2), Slot: slot}, Peers: 12 + i, ClockOffsetMs: int64(i) - 1,
				NodeVersion: "v1.2.2", Suffrage: "voter", API: "https://" + id + ".example.org:9080", Started: stamp(start.Add(-50 * time.Hour)),
			})
		}
		o.Members[0].Role, o.Members[0].Leader = api.RoleHolder, true
		o.Backups = []api.BackupStanding{{Repository: "default", Kind: "data", LastAt: stamp(now.Add(-3 * time.Hour)), AgeSeconds: 3 * 3600, Verified: stamp(now.Add(-2 * time.Hour)), Good: 7}, {Repository: "default", Kind: "snapshot", AgeSeconds: 1800, Good: 20}}
		return o
	}
}

// changed is a state with something else in it.
func changed(f func() api.Overview, change func(o *api.Overview)) func() api.Overview {
	return func() api.Overview {
		o := f()
		change(&o)
		return o
	}
}

func restarting(o *api.Overview) {
	o.Members[2].Fit, o.Members[2].Reason, o.Members[2].Node = false, "the node is starting", "starting"
	o.Operations = []api.Operation{{
		ID: "148", Kind: "restart", Outcome: fsm.Running, Step: "restart", Percent: 59, Message: "restart m3: replays block 418,203,911 (2 of 3)", Members: []string{"m2", "m3", "m1"}, Done: []string{"m2"},
		Steps: []api.Step{{Name: "restart", Assignee: "m3", Parts: []api.Part{{Member: "m3", Percent: 77, Text: "replays block 418,203,911"}}}},
	}}
	o.Alerts = []api.Alert{{Code: "operation", Severity: api.Info, Member: "m3", Since: o.At, Text: "member m3 is being restarted", Link: "operate.md#restart-nodeos"}}
}

func lostMember(o *api.Overview) {
	since := stamp(time.Now().Add(-75 * time.Second))
	o.Members[2].Alive, o.Members[2].Fit, o.Members[2].SeenSeconds = false, false, 75
	o.Alerts = []api.Alert{
		{Code: "member_lost", Severity: api.Warning, Member: "m3", Since: since, Text: "member m3 is not alive: last heard 75 s ago", Hint: "systemctl status roundtable", Link: "troubleshooting.md#a-member-is-down"},
		{Code: "no_margin", Severity: api.Warning, Since: since, Text: "2 of 3 members are alive: one more loss stops the cluster", Hint: "roundtable members", Link: "troubleshooting.md#a-member-is-down"},
	}
}

func unfit(o *api.Overview) {
	const reason = "its node is 340 slots behind the best one, and its clock is 610 ms off the median of the others"
	o.Members[1].Fit, o.Members[1].Reason, o.Members[1].Lag, o.Members[1].ClockOffsetMs = false, reason, 340, 610
	o.Alerts = []api.Alert{{Code: "standby_unfit", Severity: api.Warning, Member: "m2", Since: o.At, Text: "standby m2 is not fit: " + reason, Hint: "roundtable members show m2", Link: "troubleshooting.md#a-standby-is-not-fit"}}
}

func lostQuorum(o *api.Overview) {
	since := stamp(time.Now().Add(-14 * time.Second))
	o.Leader, o.Lease.SlotsLeft, o.Lease.Reason = "", -20, "no leader is known that could grant it"
	o.Members[0].Leader = false
	for _, i := range []int{1, 2} {
		o.Members[i].Alive, o.Members[i].Fit, o.Members[i].SeenSeconds = false, false, 20
	}
	o.Members[0].Fit, o.Members[0].Reason = false, "no leader is known"
	o.Alerts = []api.Alert{
		{Code: "no_holder", Severity: api.Critical, Since: since, Text: "no member may sign: the lease of m1 ended 10 s ago, and no leader is known that could grant it", Hint: "roundtable status", Link: "troubleshooting.md#no-member-may-sign"},
		{Code: "no_leader", Severity: api.Critical, Since: since, Text: "no raft leader is known here: nothing can be changed until a majority of the members reach each other", Link: "troubleshooting.md#lost-quorum"},
		{Code: "member_lost", Severity: api.Warning, Member: "m2", Since: since, Text: "member m2 is not alive: last heard 20 s ago", Hint: "systemctl status roundtable", Link: "troubleshooting.md#a-member-is-down"},
		{Code: "member_lost", Severity: api.Warning, Member: "m3", Since: since, Text: "member m3 is not alive: last heard 20 s ago", Hint: "systemctl status roundtable", Link: "troubleshooting.md#a-member-is-down"},
	}
}

const calm = "We sign.\nNothing is wrong."

// happened is a history with incidents; the newest one cost the slots that the overview shows as missed.
func happened(o api.Overview) []api.Event {
	lost, _ := time.Parse(time.RFC3339, o.Round.Windows[3].FirstAt) // it was made with stamp
	lost = lost.Add(4 * time.Second)
	at := func(ago time.Duration) string { return stamp(time.Now().Add(-ago)) }
	return []api.Event{
		{Index: 9001, At: stamp(lost.Add(3 * time.Second)), Since: stamp(lost), Until: stamp(lost.Add(3 * time.Second)), Kind: "lease.granted", By: "m2", Subject: "m1", Text: "failover from m2 to m1: m2 was not heard any more; 4 slots missed"},
		{Index: 7001, At: at(26 * time.Hour), Since: at(26*time.Hour + 40*time.Second), Until: at(26 * time.Hour), Kind: "quorum.lost", By: "m1", Subject: "", Text: "nobody could sign: 1 of 3 members was there"},
		{Index: 6001, At: at(50 * time.Hour), Kind: "operation.failed", By: "m1", Subject: "m3", Text: "upgrade 61 to v1.2.2 failed at m3 and was rolled back: the node did not reach its peers in 10 minutes"},
	}
}

// await polls the page until f returns "".
func await(t *testing.T, what string, limit time.Duration, f func() string) {
	t.Helper()
	begun := time.Now()
	for {
		wrong := f()
		if wrong == "" {
			return
		}
		if time.Since(begun) > limit {
			t.Fatalf("%s, after %s: %s", what, limit, wrong)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// TestStates shows each state on each screen, and looks for what no state may have: text that is cut off or too faint, and complaints of the browser.
func TestStates(t *testing.T) {
	b := openBrowser(t)
	for _, tc := range []struct {
		name, headline, title string
		state                 func() api.Overview
	}{
		{"between", calm, "● 1:", healthy(21, 100)},
		{"signing", calm, "/12 mybp", healthy(21, 4)},
		{"alone", calm, "/12 mybp", healthy(1, 4)},
		{"three", calm, "mybp", healthy(3, 14)},
		{"several", calm, "mybp, oak", healthy(21, 30, "mybp", "oak")},
		{"restart", "We sign.", "mybp", changed(healthy(21, 100), restarting)},
		{"unfit", "Standby m2 is not fit.", "▲ standby m2 is not fit", changed(healthy(21, 100), unfit)},
		{"warning", "Member m3 is not alive.", "▲ member m3 is not alive", changed(healthy(21, 100), lostMember)},
		{"critical", "No member may sign.", "▲ no member may sign", changed(healthy(21, 100), lostQuorum)},
		{"new", "No member may sign.", "▲", func() api.Overview {
			return api.Overview{At: stamp(time.Now()), Member: "m1", Alerts: []api.Alert{}, Lease: api.Lease{Reason: "the cluster has no configuration yet"}, Members: []api.Member{}, Operations: []api.Operation{}, Backups: []api.BackupStanding{}, Producers: []string{}, Round: api.Round{Schedule: []string{}, Producers: []api.ProducerRound{}, Windows: []api.Window{}}}
		}},
	} {
		s := newStage(t)
		s.state.Store(&tc.state)
		if tc.name != "new" {
			events := happened(tc.state())
			s.events.Store(&events)
		}
		b.use(laptop, "dark")
		b.open(s.URL)
		await(t, tc.name, 5*time.Second, func() string {
			var title string
			b.eval(`return document.title`, &title)
			if got := b.text("headline"); got != tc.headline || !strings.Contains(title, tc.title) {
				return fmt.Sprintf("%q, titled %q", got, title)
			}
			return ""
		})
		for _, theme := range []string{"dark", "light"} {
			for _, on := range []screen{phone, laptop, wall} {
				b.use(on, theme)
				var faults []string
				b.eval(faultsScript, &faults)
				if len(faults) > 0 {
					t.Errorf("%s, %s, %s:\n%s", tc.name, on.name, theme, strings.Join(faults, "\n"))
				}
				b.picture(tc.name, on, theme)
			}
		}
		if list := b.complaints(); len(list) > 0 {
			t.Errorf("%s: the browser complains:\n%s", tc.name, strings.Join(list, "\n"))
		}
		s.Close()
	}
}

// faultsScript lists visible texts with less contrast than WCAG's AA asks for, and what is wider than the screen.
const faultsScript = `
const faults = []
const canvas = document.createElement('canvas').getContext('2d', {willReadFrequently: true})
const rgb = colour => { canvas.clearRect(0, 0, 1, 1); canvas.fillStyle = colour; canvas.fillRect(0, 0, 1, 1); return canvas.getImageData(0, 0, 1, 1).data }
const light = c => { const [r, g, b] = [...c].map(v => (v /= 255) <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4); return .2126 * r + .7152 * g + .0722 * b }
const behind = e => { for (; e; e = e.parentElement) { const c = rgb(getComputedStyle(e).backgroundColor); if (c[3] === 255) return c } return [255, 255, 255] }
for (const e of document.querySelectorAll('body *')) {
  if (!e.checkVisibility() || e.closest('svg, .spoken, .skip, noscript')) continue
  if (![...e.childNodes].some(n => n.nodeType === 3 && n.data.trim())) continue
  const style = getComputedStyle(e), size = parseFloat(style.fontSize)
  const [a, b] = [light(rgb(style.color)), light(behind(e))].sort((x, y) => y - x)
  const ratio = (a + .05) / (b + .05), wanted = size >= 24 || size >= 18.66 && style.fontWeight >= 700 ? 3 : 4.5
  if (ratio < wanted) faults.push('contrast ' + ratio.toFixed(2) + ': ' + e.textContent.slice(0, 60))
  const box = e.getBoundingClientRect()
  if (box.right > innerWidth + 1 || box.left < -1) faults.push('outside of the screen: ' + e.textContent.slice(0, 60))
}
if (document.documentElement.scrollWidth > innerWidth) faults.push('the page is ' + document.documentElement.scrollWidth + ' wide on ' + innerWidth)
return faults
`

// TestTextStaysText: what a cluster calls things is shown as it is, and never becomes part of the page.
func TestTextStaysText(t *testing.T) {
	const evil = `<img src=x onerror="document.title='taken'">`
	s, b := newStage(t), openBrowser(t)
	state := changed(healthy(21, 100), func(o *api.Overview) {
		restarting(o)
		o.Cluster, o.Producers, o.Member = evil, []string{evil}, evil
		o.Round.Schedule[3], o.Round.Now.Producer = evil, evil
		o.Members[0].ID, o.Lease.Holder, o.Members[0].NodeVersion = evil, evil, evil
		o.Members[1].Fit, o.Members[1].Reason, o.Members[2].Fit = false, evil, true
		o.Operations[0].Message, o.Operations[0].Steps[0].Parts[0].Text = evil, evil
		o.Alerts = []api.Alert{{Code: "x", Severity: api.Warning, Member: evil, Text: evil + ": " + evil, Hint: evil, Link: "javascript:document.title='taken'"}}
		o.Backups[0].Kind = evil
	})
	s.state.Store(&state)
	s.events.Store(&[]api.Event{{Index: 1, At: stamp(time.Now()), Kind: evil, Subject: evil, Text: evil}})
	b.use(laptop, "dark")
	b.open(s.URL)
	await(t, "the texts", 5*time.Second, func() string {
		var missing []string
		b.eval(`return ['headline', 'cluster', 'producer', 'seen', 'alerts', 'round', 'list', 'operations', 'backups', 'incidents'].filter(id => !document.getElementById(id).textContent.includes(arguments[0]))`, &missing, evil)
		return strings.Join(missing, ", ")
	})
	b.click("Hand over")
	var found []string
	b.eval(`return [...document.querySelectorAll('img, [onerror]')].map(e => e.outerHTML).concat([...document.querySelectorAll('a')].map(a => a.href).filter(h => !h.startsWith(location.origin)), document.title === 'taken' ? ['a script ran'] : [])`, &found)
	if len(found) > 0 {
		t.Errorf("made of text:\n%s", strings.Join(found, "\n"))
	}
	if text := b.text("question") + b.text("consequence"); strings.Count(text, evil) < 3 {
		t.Errorf("the question is: %s", text)
	}
	b.picture("hostile", laptop, "dark")
}

// TestOld: the page says in its largest letters that it has no answer, keeps what it has, and goes on when there is one.
func TestOld(t *testing.T) {
	s, b := newStage(t), openBrowser(t)
	state := healthy(21, 100)
	s.state.Store(&state)
	b.use(laptop, "dark")
	b.open(s.URL)
	headline := func(want string) func() string {
		return func() string {
			if got := b.text("headline"); !strings.HasPrefix(got, want) {
				return got
			}
			return ""
		}
	}
	await(t, "the first answer", 5*time.Second, headline(calm))
	s.state.Store(nil)
	await(t, "no answer", 6*time.Second, headline("This is "))
	var title string
	if b.eval(`return document.title`, &title); !strings.HasPrefix(title, "? ") {
		t.Errorf("the title is %q", title)
	}
	for _, theme := range []string{"dark", "light"} {
		b.picture("old", laptop, theme)
	}
	s.state.Store(&state)
	await(t, "the next answer", 2*time.Second, headline(calm))
	s.session.Store(nil)
	await(t, "the login", 2*time.Second, func() string {
		var shown bool
		if b.eval(`return document.getElementById('login').checkVisibility() && !document.getElementById('board').checkVisibility()`, &shown); !shown {
			return "it is not there"
		}
		return ""
	})
	b.picture("login", laptop, "dark")
	b.picture("login", phone, "light")
	s.session.Store(&api.Session{Actor: "token:ana", Role: api.Operate, Login: true}) // as a member that had just started
	await(t, "the session that there still is", 8*time.Second, headline(calm))
}

// TestPicture takes the picture in docs/monitoring.md, of the page that a sandbox serves: start `roundtable sandbox --producers 21`, and after half an
// hour, with the address that it printed:
//
//	ROUNDTABLE_PAGE='http://127.0.0.1:PORT/#key=KEY' ROUNDTABLE_PICTURE=$PWD/docs/images/dashboard.png go test ./test/page -run TestPicture
func TestPicture(t *testing.T) {
	page, file := os.Getenv("ROUNDTABLE_PAGE"), os.Getenv("ROUNDTABLE_PICTURE")
	if page == "" || file == "" {
		t.Skip("ROUNDTABLE_PAGE and ROUNDTABLE_PICTURE name no page and no file")
	}
	b := openBrowser(t)
	b.use(laptop, "dark")
	b.open(page)
	await(t, "the countdown", 5*time.Minute, func() string { // the moment that the page is for
		if text := b.text("round"); !strings.Contains(text, "0:47") {
			return text
		}
		return ""
	})
	picture := b.shot(false)
	if err := os.WriteFile(file, picture, 0o644); err != nil {
		t.Fatal(err)
	}
	if len(picture) > 200<<10 {
		t.Errorf("the picture has %d bytes, too many for a README", len(picture))
	}
}
