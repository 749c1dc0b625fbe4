package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"roundtable/api/client"
	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

var built string

func TestMain(m *testing.M) {
	kit.SetParallel(5)
	os.Exit(box.Main(m, &built, "cmd/roundtable", "cmd/simnodeos"))
}

// endTime is the limit for an operation to end once the killed process is back.
const endTime = 90 * time.Second

const (
	limit = "60s" // for a step
	queue = "1m"  // how long an operation may wait for another one
)

var kinds = []string{fsm.CopiesSnapshot, fsm.CopiesData}

// sandbox is a sandbox of real processes with a repository.
type sandbox struct {
	*box.Box
	depot *depot
}

// layOut creates a sandbox without starting it, with its repository in d.
func layOut(t *testing.T, o drill.Options, d *depot) *sandbox {
	t.Helper()
	o.Versions = true
	b := &sandbox{box.New(t, built, o), d}
	b.AddNodeArgs(func(*drill.Member) []string { return []string{"--sim-block-bytes", "100000", "--sim-state-mb", "4"} }) // 200 KB of blocks.log a second
	b.repository("default", d.section())
	return b
}

// up starts the sandbox and waits until production runs.
func (b *sandbox) up() *sandbox {
	b.T.Helper()
	b.Up()
	return b
}

// in returns the sandbox for a subtest.
func (b *sandbox) in(t *testing.T) *sandbox { return &sandbox{b.ForSubtest(t), b.depot} }

var section = regexp.MustCompile(`(?s)\[backup\.repositories\.default\]\n.*?\n\n`)

// repository configures the members' repository with a name: lines of its section in config.toml.
func (b *sandbox) repository(name, lines string) {
	b.T.Helper()
	for _, m := range b.Members {
		file := filepath.Join(m.Home, "config.toml")
		text := setup.Load(b.T, file)
		said := fmt.Sprintf("[backup.repositories.%s]\n%s\n", name, lines)
		if name == "default" { // the sandbox already has one
			if !section.MatchString(text) {
				b.T.Fatalf("%s has no repository", file)
			}
			text = section.ReplaceAllLiteralString(text, said)
		} else {
			text += "\n" + said
		}
		setup.Save(b.T, file, text)
	}
}

// backup makes a backup, which must succeed.
func (b *sandbox) backup(kind string) wire.Backup {
	b.T.Helper()
	return b.record(b.RunOperation(backupOf(kind, ""), endTime).Backup)
}

// backupOf is the request for a backup into a repository; "" is the default one.
func backupOf(kind, repository string) box.Request {
	return box.Backup(wire.BackupRequest{Kind: kind, Repository: repository, Limit: limit, Queue: queue})
}

// restore restores a backup to a member, which must succeed.
func (b *sandbox) restore(id, member string) wire.Operation {
	b.T.Helper()
	box.Must(b.T, b.Remember(b.T.Context()))
	return b.RunOperation(box.Restore(id, wire.RestoreRequest{Member: member, Limit: limit, Queue: queue}), endTime)
}

// verify reads all of a backup, which must succeed.
func (b *sandbox) verify(id string) wire.Operation {
	b.T.Helper()
	return b.RunOperation(box.Verify(id, wire.VerifyRequest{Limit: limit}), endTime)
}

// sweep sweeps the repository, which must succeed.
func (b *sandbox) sweep() wire.Operation {
	b.T.Helper()
	return b.RunOperation(box.Sweep(wire.SweepRequest{Limit: limit, Queue: queue}), endTime)
}

// record is a backup's entry in the catalogue.
func (b *sandbox) record(id string) wire.Backup {
	b.T.Helper()
	return box.Call(b.T, b.API().Backup, id)
}

// catalogue lists the backups in a state, newest first; "" is any state.
func (b *sandbox) catalogue(state fsm.BackupState) []wire.Backup {
	b.T.Helper()
	return box.Call(b.T, b.API().Backups, client.BackupFilter{State: string(state)})
}

// standby returns a member that neither holds the lease nor is excluded.
func (b *sandbox) standby(but ...string) *drill.Member {
	b.T.Helper()
	return b.Other(append(but, b.View().Holder())...)
}

// known fails unless all members list a backup as done.
func (b *sandbox) known(id string) {
	b.T.Helper()
	for _, m := range b.Members {
		b.Eventually(10*time.Second, "that "+m.ID+" knows of "+id, func(ctx context.Context) error {
			_, err := m.APIClient().Backup(ctx, id)
			return err
		})
	}
}
