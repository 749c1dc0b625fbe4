package test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"roundtable/drill"
	"roundtable/internal/feature/excuse"
	"roundtable/test/box"
	"roundtable/test/files"
)

// TestRollsToSplitReports begins with the last release that has whole reports.
func TestRollsToSplitReports(t *testing.T) { rollWithAChat(t, beforeBlockLines) }

func TestRollsWithAChatFromTheNewestRelease(t *testing.T) { rollWithAChat(t, beforeCustomFolders) }

// rollWithAChat reloads one member at a time, from a release to this build and back. That may cost no slot, and no
// message. Then it stops production in a cluster that has both versions, once with each as the first sender.
func rollWithAChat(t *testing.T, release string) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old, current := box.BuildAt(t, built, release), filepath.Join(built, "roundtable")
	syscall.Sync()
	t.Parallel()
	b, c := layOut(t, drill.Options{Savanna: true, Secure: true}), newChat(t)
	t.Cleanup(func() { c.log(t) })
	b.Configure(nil, func(m *drill.Member) string {
		files.Write(t, filepath.Join(m.Home, "webhook"), c.URL+"\n")
		return "[notify]\nwebhook_file = \"webhook\"\n"
	})
	for _, m := range b.Members {
		m.Program = files.WriteMode(t, filepath.Join(t.TempDir(), "roundtable"), files.Read(t, old), 0o755)
	}
	b.Up()
	for _, program := range []string{current, old} {
		for _, m := range b.Members {
			b.reloadInto(m, program)
		}
	}
	b.reloadInto(b.Get("m1"), current) // the first sender is new, and its peers are old
	r := b.CheckSlots(false)
	t.Logf("%d slots due, %d missed, %d signed twice", r.SlotsDue, r.Missed.Total, r.Doubled)
	for _, m := range c.messages() {
		box.ErrorUnlessStalledAt(t, []excuse.Period{causeOf(t, m)}, "got the message %q, want none", m.Text)
	}
	b.playReportedOutage(c)

	b.AwaitHealthy()
	b.reloadInto(b.Get("m2"), current)
	b.reloadInto(b.Get("m3"), current)
	b.reloadInto(b.Get("m1"), old)
	b.playReportedOutage(c)
}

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
	lastMessageSays(saysProducing)
}

// reloadInto replaces a member's program. Once all have heard of the new process, nobody may count as dead.
func (b *sandbox) reloadInto(m *drill.Member, program string) {
	b.T.Helper()
	box.Must(b.T, os.Rename(files.WriteMode(b.T, m.Program+".new", files.Read(b.T, program), 0o755), m.Program))
	if code, out := command(b.T, "reload", "--home", m.Home); code != 0 {
		b.T.Fatalf("reload of %s: got exit code %d and %q, want success", m.ID, code, out)
	}
	b.Eventually(5*time.Second, "all members hear each other", b.checkAllAlive)
	for end := time.Now().Add(8 * time.Second); time.Now().Before(end); time.Sleep(250 * time.Millisecond) {
		if err := b.checkAllAlive(b.T.Context()); err != nil {
			box.ErrorUnlessStalledAt(b.T, []excuse.Period{excuse.At(time.Now())}, "after the reload of %s: %v", m.ID, err)
		}
	}
}

func (b *sandbox) checkAllAlive(ctx context.Context) error {
	for _, viewer := range b.Members {
		members, err := viewer.APIClient().Members(ctx)
		if err != nil {
			return err
		}
		for _, m := range members {
			if !m.Alive {
				return fmt.Errorf("%s takes %s for dead, want it alive", viewer.ID, m.ID)
			}
		}
	}
	return nil
}
