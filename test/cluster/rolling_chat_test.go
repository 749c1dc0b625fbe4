package cluster

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"roundtable/drill"
	"roundtable/drill/stall"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// playReportedOutage freezes all nodes until the chat's last message tells of the outage, and awaits the all-clear.
func (b *sandbox) playReportedOutage(c *chat) {
	b.T.Helper()
	lastMessageSays := func(want *regexp.Regexp) {
		b.T.Helper()
		b.Eventually(timeToTell, "a message that says "+want.String(), func(context.Context) error {
			if last := lastOf(c.messages()); !want.MatchString(last.Production) {
				return fmt.Errorf("got last the message %q", last.Text)
			}
			return nil
		})
	}
	for _, m := range b.Members {
		box.Must(b.T, b.Freeze(m, drill.Node))
	}
	lastMessageSays(regexp.MustCompile("Not producing"))
	for _, m := range b.Members {
		box.Must(b.T, b.Thaw(m, drill.Node))
	}
	lastMessageSays(regexp.MustCompile(`^(Producing|Still producing)\b`)) // the sender may be of the older release
	b.AwaitHealthy()
}

// addChat lets every manager send its notifications to a new chat.
func (b *sandbox) addChat() *chat {
	c := newChat(b.T)
	b.T.Cleanup(func() { c.log(b.T) })
	b.Configure(nil, func(m *drill.Member) string {
		kit.WriteFile(b.T, filepath.Join(m.Home, "webhook"), c.URL+"\n")
		return "[notify]\nwebhook_file = \"webhook\"\n"
	})
	return c
}

// checkSilent fails the test for each message that no stall explains.
func (c *chat) checkSilent(t *testing.T) {
	t.Helper()
	for _, m := range c.messages() {
		box.ErrorUnlessStalledAt(t, []stall.Period{causeOf(t, m)}, "got the message %q, want none", m.Text)
	}
}
