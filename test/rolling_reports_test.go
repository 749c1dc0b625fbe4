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

// TestRollsToSplitReports reloads one member at a time, from the last release with whole reports to this build and
// back. Then it stops production in a cluster that has both versions.
func TestRollsToSplitReports(t *testing.T) {
	if testing.Short() {
		t.Skip("starts real processes")
	}
	old, current := box.BuildAt(t, built, beforeBlockLines), filepath.Join(built, "roundtable")
	syscall.Sync()
	t.Parallel()
	b, c := layOut(t, drill.Options{Savanna: true, Secure: true}), newChat(t)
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
	b.CheckSlots(false)
	for _, m := range c.messages() {
		box.ErrorUnlessStalledAt(t, []excuse.Period{causeOf(t, m)}, "got the message %q, want none", m.Text)
	}

	lastMessageSays := func(want string) {
		t.Helper()
		b.Eventually(2*time.Minute, "a message that says "+want, func(context.Context) error {
			got := c.messages()
			if len(got) == 0 || !regexp.MustCompile(want).MatchString(got[len(got)-1].Production) {
				return fmt.Errorf("got only %+v", got)
			}
			return nil
		})
	}
	for _, m := range b.Members {
		box.Must(t, b.Freeze(m, drill.Node))
	}
	lastMessageSays("Not producing")
	for _, m := range b.Members {
		box.Must(t, b.Thaw(m, drill.Node))
	}
	lastMessageSays("^(Producing|Still producing,) on")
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
