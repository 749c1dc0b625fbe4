package backup

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/test/box"
	"roundtable/test/kit"
	"roundtable/test/setup"
)

// TestANewMemberIsFilledFromADataBackup: the member has never had a config.ini, so only its template names its folders.
func TestANewMemberIsFilledFromADataBackup(t *testing.T) {
	t.Attr("ci", "real")
	t.Parallel()
	b, fresh := withoutTheLastMember(t)
	made := b.backup(fsm.CopiesData)
	b.joinFrom(fresh, fmt.Sprintf("backup = %q", made.ID))

	if first := firstOf(t, fresh); first != 1 {
		t.Errorf("got a block log that begins at %d, want the backup's, which begins at 1", first)
	}
	folders := setup.FoldersOf(fresh.Home)
	want := []string{filepath.Join(folders.Blocks, "blocks.log"), filepath.Join(folders.State, "shared_memory.bin")}
	if setup.IsCustom() {
		want = append(want, filepath.Join(folders.Retained, fmt.Sprintf("blocks-1-%d.log", setup.BlocksPerStride)))
	}
	for _, file := range want {
		if found := findFiles(t, fresh.Home, filepath.Base(file)); len(found) != 1 || !kit.Exists(t, file) {
			t.Errorf("got %q, want only %s", found, file)
		}
	}
	b.produceOn(fresh)
}

// TestANewMemberBeginsFromASnapshotFile: the file is applied once, and the manager keeps nothing under its name.
func TestANewMemberBeginsFromASnapshotFile(t *testing.T) {
	t.Attr("ci", "real")
	t.Parallel()
	b, fresh := withoutTheLastMember(t)
	snapshot, _ := b.chainSnapshot(b.Members[0])
	name := setup.SnapshotName("first.bin")
	given := kit.WriteFile(t, filepath.Join(fresh.Home, name), snapshot)
	b.joinFrom(fresh, fmt.Sprintf("snapshot = %q", name))
	first := firstOf(t, fresh)

	b.KillAndRestart(endTime, fresh, true, nil) // the file is its only snapshot so far
	b.AwaitHealthy()
	b.Stop(fresh)
	box.Must(t, os.Remove(given))
	box.Must(t, b.StartMember(fresh))
	b.AwaitHealthy()
	if got := firstOf(t, fresh); got != first {
		t.Errorf("got a block log that begins at %d after the restarts, want %d as before", got, first)
	}
	if found := findFiles(t, fresh.Home, name); len(found) > 0 {
		t.Errorf("got %q, want no file with the name of the deleted snapshot", found)
	}
	b.produceOn(fresh)
}

// withoutTheLastMember starts two members of three, and returns the third once a stride of the block log is final.
func withoutTheLastMember(t *testing.T) (*sandbox, *drill.Member) {
	t.Helper()
	b := &sandbox{Box: box.New(t, built, drill.Options{Nodeos: os.Getenv("ROUNDTABLE_TEST_NODEOS")})}
	for _, m := range b.Members[:2] {
		box.Must(t, b.StartMember(m))
	}
	b.Eventually(endTime, "a final stride on two fit members", func(ctx context.Context) error {
		o, err := b.Overview(ctx)
		ready := 0
		for _, m := range o.Members {
			if m.Fit && m.LIB > setup.BlocksPerStride+1 {
				ready++
			}
		}
		if err == nil && ready < 2 {
			err = fmt.Errorf("got the members %+v", o.Members)
		}
		return err
	})
	b.First = drill.SlotNow() + 1
	return b, b.Members[2]
}

// joinFrom starts a member whose only source of data is a line of [bootstrap].
func (b *sandbox) joinFrom(m *drill.Member, source string) {
	b.T.Helper()
	box.EditConfig(b.T, m, map[string]string{`"--genesis-json", "[^"]*",`: "", `\z`: "\n[bootstrap]\n" + source + "\n"})
	box.Must(b.T, b.StartMember(m))
	b.AwaitHealthy()
}

// produceOn hands production to a member, and wants it to sign a window's slots.
func (b *sandbox) produceOn(m *drill.Member) {
	b.T.Helper()
	b.HandOver(m, m.ID)
	box.AwaitSlot(drill.SlotNow() + 12)
	b.Eventually(endTime, "production on "+m.ID, b.CheckOneHolder)
	if holder := b.View().Holder(); holder != m.ID {
		b.T.Errorf("got the holder %s, want %s", holder, m.ID)
	}
	b.CheckSlots(false)
}

// findFiles returns the files of a name below a folder.
func findFiles(t *testing.T, dir, name string) (found []string) {
	t.Helper()
	box.Must(t, filepath.WalkDir(dir+"/", func(path string, _ fs.DirEntry, _ error) error { // files come and go
		if filepath.Base(path) == name {
			found = append(found, path)
		}
		return nil
	}))
	return found
}
