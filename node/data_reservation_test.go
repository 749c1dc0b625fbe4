package node

import (
	"os"
	"path/filepath"
	"testing"

	"roundtable/internal/fsutil"
)

// TestReservation: a node waits while its data is reserved, but not for a file that a killed attach has left.
func TestReservation(t *testing.T) {
	l := DefaultLayout(t.TempDir())
	f, err := fsutil.OpenLockFile(filepath.Join(l.Data, ReservationName), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.TryRecordLock(); err != nil {
		t.Fatal(err)
	}
	held := l.inUseError()
	if held == nil || held.Why() == "" {
		t.Fatal("the node may start on reserved data")
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	held.Gone(t.Context())
	if why := held.Why(); why != "" || l.inUseError() != nil {
		t.Errorf("it still waits: %s", why)
	}
}
