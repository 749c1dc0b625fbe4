package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/manager/announce"
	"roundtable/test/box"
	"roundtable/test/kit"
)

const (
	// timeToTell is how long the last message may lag behind the facts.
	timeToTell = 2 * time.Minute

	// everyTurn is long enough for each of three members to send what it thinks is due, even without a leader.
	everyTurn = 100 * time.Second

	// allClearTime is longer than an alert must be gone before its end is sent.
	allClearTime = 45 * time.Second
)

var saysProducing = regexp.MustCompile(`^Producing\b`)

// onCall is a cluster, and the chat of the person on call. At first, m1 holds the lease and m3 leads.
type onCall struct {
	*sandbox
	chat       *chat
	m1, m2, m3 *drill.Member
}

// TestTheLastMessageIsTrue plays some histories of the model in manager/announce on real processes. Each must end with
// no open incident, and with a last message that says that we produce. With -v, it prints the messages.
func TestTheLastMessageIsTrue(t *testing.T) {
	t.Attr("clusters", "4")
	t.Parallel()
	for _, history := range []struct {
		name         string
		play         func(*onCall)
		mostMessages int
	}{
		{"a broken link", (*onCall).breakLink, 5},
		{"a link that works one way", (*onCall).breakLinkOneWay, 5},
		{"a standby without a quorum", (*onCall).cutStandbyFromMembers, 4},
		{"a lost chain", (*onCall).loseChain, 5},
		{"a lost sender", (*onCall).loseSender, 4},
		{"a lost sender that was cut off", (*onCall).loseCutOffSender, 4},
		{"a removed member that runs on", (*onCall).removeRunningMember, 0},
	} {
		t.Run(history.name, func(t *testing.T) {
			t.Parallel()
			o := startOnCall(t)
			history.play(o)
			o.awaitAllClear()
			o.wantSilenceFor(allClearTime)
			o.wantAtMost(history.mostMessages, "in all", o.chat.messages())
		})
	}
}

func startOnCall(t *testing.T) *onCall {
	return layOut(t, drill.Options{Producers: 3, Wire: true}).onCall()
}

// onCall connects a chat, and starts the cluster.
func (b *sandbox) onCall() *onCall {
	t := b.T
	o := &onCall{sandbox: b, chat: newChat(t), m1: b.Get("m1"), m2: b.Get("m2"), m3: b.Get("m3")}
	t.Cleanup(func() { o.chat.log(t) })
	b.Configure(nil, func(m *drill.Member) string {
		kit.WriteFile(t, filepath.Join(m.Home, "webhook"), o.chat.URL+"\n")
		return "[notify]\nwebhook_file = \"webhook\"\n[lease]\nslots = 12\n"
	})
	for _, m := range b.Members { // so that a busy machine does not move the roles
		box.EditConfig(t, m, map[string]string{`(?m)^\[raft\]$`: "[raft]\nheartbeat = \"1s\"\nelection = \"1s\""})
	}
	b.Up()
	b.holds(o.m1)
	b.TransferLeadership(o.m1, o.m3.ID)
	b.AwaitOverview("m3 leads", func(view drill.Overview) bool { return view.Leader == o.m3.ID })
	o.wantSilenceFor(12 * time.Second) // a manager that has just started sends nothing yet
	return o
}

// breakLink parts the holder from a standby. Both still reach the leader.
func (o *onCall) breakLink() {
	o.disconnect(o.m1, o.m2)
	o.endureWarning()
}

func (o *onCall) breakLinkOneWay() {
	box.Must(o.T, o.Cut(o.m2, o.m1))
	o.endureWarning()
}

// cutStandbyFromMembers leaves a standby the chain, on which it sees our blocks.
func (o *onCall) cutStandbyFromMembers() {
	o.disconnect(o.m2, o.m1, o.m3)
	o.awaitMessageFrom(o.m2)
	o.endureWarning()
}

// endureWarning waits with a fault that does not stop production, and then repairs the network.
func (o *onCall) endureWarning() {
	o.awaitMessages("a warning", func(messages []announce.Message) bool { return len(openIncidents(messages)) > 0 })
	time.Sleep(everyTurn)
	o.awaitMessages("a last message that says that we produce", func(messages []announce.Message) bool {
		return saysProducing.MatchString(lastOf(messages).Production)
	})
	messages := o.chat.messages()
	o.wantAtMost(3, "during the fault", messages) // one from each side, and a correction if one side cannot tell
	untrue := slices.DeleteFunc(messages, func(m announce.Message) bool {
		resolves := slices.ContainsFunc(m.Events, func(e announce.Event) bool { return e.State == announce.Ended })
		return m.Severity != wire.Critical && !resolves
	})
	o.wantAtMost(0, "that are critical or resolve something", untrue)
	box.Must(o.T, o.Heal())
}

// loseChain parts all our nodes from the other producers, although all members are sound.
func (o *onCall) loseChain() {
	for _, m := range o.Members {
		box.Must(o.T, o.CutP2P(m, o.Rest()))
	}
	o.awaitMessages("a page that does not say that we produce", func(messages []announce.Message) bool {
		return len(ringing(messages)) > 0 && !saysProducing.MatchString(lastOf(messages).Production)
	})
	box.Must(o.T, o.Heal())
}

// loseSender destroys the member that has reported a fault. Another must report the repair.
func (o *onCall) loseSender() {
	o.holds(o.m3)
	box.Must(o.T, o.Freeze(o.m2, drill.Node))
	o.awaitMessageFrom(o.m1)
	time.Sleep(5 * time.Second) // until the others have heard what it sent
	box.Must(o.T, o.KillMember(o.T.Context(), o.m1))
	box.Must(o.T, o.Thaw(o.m2, drill.Node))
	o.remove(o.m1)
}

// loseCutOffSender destroys a member whose page the others have never heard of.
func (o *onCall) loseCutOffSender() {
	o.disconnect(o.m2, o.m1, o.m3, o.Rest())
	o.awaitMessages("a page from m2", func(messages []announce.Message) bool { return len(ringing(messages)) > 0 })
	box.Must(o.T, o.KillMember(o.T.Context(), o.m2))
	o.remove(o.m2)
}

// removeRunningMember follows "Remove a member", but is slow to stop the service.
func (o *onCall) removeRunningMember() {
	o.remove(o.m2)
	o.wantSilenceFor(everyTurn)
	_, status := command(o.T, "status", "--home", o.m2.Home)
	if !strings.Contains(status, "removed") || strings.Contains(status, "roundtable recover") {
		o.T.Errorf("got this status, want one that says that m2 is removed, and does not advise recover:\n%s", status)
	}
	o.Stop(o.m2)
}

// remove asks the leader to remove a member, once it accepts that.
func (o *onCall) remove(m *drill.Member) {
	o.T.Helper()
	o.Eventually(30*time.Second, "the removal of "+m.ID, func(context.Context) error {
		if code, out := command(o.T, "members", "remove", m.ID, "--yes", "--home", o.m3.Home); code != 0 {
			return errors.New(out)
		}
		return nil
	})
}

func (o *onCall) awaitMessages(what string, ok func([]announce.Message) bool) {
	o.T.Helper()
	o.Eventually(timeToTell, what, func(context.Context) error {
		messages := o.chat.messages()
		if !ok(messages) {
			return fmt.Errorf("got the incidents %q, and last the message %q", openIncidents(messages), lastOf(messages).Text)
		}
		return nil
	})
}

func (o *onCall) awaitMessageFrom(sender *drill.Member) {
	o.T.Helper()
	o.awaitMessages("a message from "+sender.ID, func(messages []announce.Message) bool {
		return slices.ContainsFunc(messages, func(m announce.Message) bool { return m.Teller == sender.ID })
	})
}

func (o *onCall) awaitAllClear() {
	o.T.Helper()
	o.awaitMessages("the all-clear", func(messages []announce.Message) bool {
		if len(messages) == 0 {
			return true
		}
		return saysProducing.MatchString(lastOf(messages).Production) && len(openIncidents(messages)) == 0
	})
}

func (o *onCall) wantSilenceFor(d time.Duration) {
	o.T.Helper()
	before := len(o.chat.messages())
	time.Sleep(d)
	o.wantAtMost(0, "while nothing changed", o.chat.messages()[before:])
}

func (o *onCall) wantAtMost(most int, which string, messages []announce.Message) {
	o.T.Helper()
	if len(messages) <= most {
		return
	}
	var causes []stall.Period
	var titles []string
	for _, m := range messages {
		causes = append(causes, causeOf(o.T, m))
		titles = append(titles, m.Title)
	}
	box.ErrorUnlessSurplusStalled(o.T, causes, most, "got %d messages %s, want at most %d: %q",
		len(messages), which, most, titles)
}

// lastOf returns the last message, or an empty one.
func lastOf(messages []announce.Message) announce.Message {
	if len(messages) == 0 {
		return announce.Message{}
	}
	return messages[len(messages)-1]
}

// openEvents returns the events that a pager still shows after the messages, by their keys.
func openEvents(messages []announce.Message) map[string]announce.Event {
	open := map[string]announce.Event{}
	for _, m := range messages {
		for _, e := range m.Events {
			resolvesItself := e.Once && e.Severity != wire.Critical
			switch {
			case e.State == announce.Ended, resolvesItself:
				delete(open, e.Key)
			case e.Cause == "":
				open[e.Key] = e
			}
		}
	}
	return open
}

func openIncidents(messages []announce.Message) []string {
	return slices.Sorted(maps.Keys(openEvents(messages)))
}

// ringing returns the keys of the open incidents that are critical.
func ringing(messages []announce.Message) []string {
	open := openEvents(messages)
	maps.DeleteFunc(open, func(_ string, e announce.Event) bool { return e.Severity != wire.Critical })
	return slices.Sorted(maps.Keys(open))
}

// log prints the messages as the person on call reads them.
func (c *chat) log(t *testing.T) {
	t.Helper()
	var texts []string
	for _, m := range c.messages() {
		texts = append(texts, m.Text)
	}
	t.Logf("the chat has %d messages:\n%s", len(texts), strings.Join(texts, "\n\n"))
}
