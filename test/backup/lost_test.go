package backup

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"roundtable/api/wire"
	"roundtable/drill"
	"roundtable/fsm"
	"roundtable/manager"
	"roundtable/test/box"
	"roundtable/test/fakes"
)

// TestLostCatalogue founds the cluster again with its existing nodes and an empty log. A single scan of the repository restores the
// catalogue, and a member is restored from it.
func TestLostCatalogue(t *testing.T) {
	fakes.InstallS3()
	t.Parallel()
	d := onServer(t)
	b := layOut(t, drill.Options{}, d).up()
	had := map[string]wire.Backup{}
	for _, kind := range kinds {
		one := b.backup(kind)
		had[one.ID] = one
	}
	stop, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	box.Must(t, b.Close(stop))
	for _, m := range b.Members {
		box.Must(t, os.RemoveAll(filepath.Join(m.Home, "raft")))
	}
	box.Must(t, manager.PermitFounding(b.Members[0].Home))
	b.UpAsNewCluster()
	if list := b.catalogue(""); len(list) > 0 {
		t.Fatalf("the new cluster knows %d backups", len(list))
	}
	b.sweep() // unknown backups stay
	o := b.RunOperation(box.Scan(wire.ScanRequest{Limit: limit}), endTime)
	t.Log(box.OperationText(o))
	list := b.catalogue("")
	for _, one := range list {
		was, ok := had[one.ID]
		if !ok || one.State != fsm.BackupDone || one.Kind != was.Kind || one.Head != was.Head || one.LIB != was.LIB || one.Manifest != was.Manifest ||
			one.ChainID != was.ChainID || one.NodeVersion != was.NodeVersion || one.Size != was.Size || one.Stored != was.Stored || one.Files != was.Files || one.Member != was.Member {
			t.Errorf("%s is back as %+v, it was %+v", one.ID, one, was)
		}
	}
	if len(list) != len(had) {
		t.Errorf("%d backups are back, there were %d", len(list), len(had))
	}
	b.proved(true)
	for _, one := range list {
		b.restore(one.ID, b.standby().ID)
		b.AwaitHealthy()
	}
	b.backup(fsm.CopiesData)
}

// TestBootstrap: a new member with an empty node starts from the newest chain snapshot in the cluster's repository, and then participates.
func TestBootstrap(t *testing.T) {
	t.Parallel()
	d := inFolder(t)
	b := layOut(t, drill.Options{Managers: 4}, d)
	b.Configure(nil, func(*drill.Member) string { return "[bootstrap]\nlatest = true\n" })
	m := b.Members[3]
	b.Members = b.Members[:3]
	b.up()
	b.backup(fsm.CopiesSnapshot)
	newest := b.backup(fsm.CopiesSnapshot)
	b.Members = append(b.Members, m)
	box.Must(t, b.StartMember(m))
	b.AwaitHealthy()
	if first := firstOf(t, m); first <= 2 || first > newest.Head+1 {
		t.Errorf("its node's blocks begin with %d; the newest snapshot is of block %d", first, newest.Head)
	}
	b.HandOver(b.Members[0], m.ID)
	b.AwaitHealthy()
	b.CheckSlots(false)
}

// firstOf is the first block of a member's node.
func firstOf(t *testing.T, m *drill.Member) uint32 {
	t.Helper()
	i, err := box.NodeInfo(t.Context(), m.NodeHTTP())
	box.Must(t, err)
	return i.Earliest
}
