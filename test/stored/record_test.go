package stored

import (
	"context"
	"testing"

	"roundtable/api/wire"
	"roundtable/backup/record"
	"roundtable/backup/store"
	"roundtable/fsm"
	"roundtable/internal/security"
	"roundtable/test/box"
	"roundtable/test/kit"
)

// awaitRecord waits until the cluster has saved itself, with the settings and the CA key that the release had.
func (r release) awaitRecord(t *testing.T) {
	t.Helper()
	key, err := security.ParseCAKey([]byte(kit.ReadFile(t, r.path("m1", "tls", "ca.key"))))
	must(t, err)
	bucket, err := store.Open(t.Context(), "file://"+r.path("plain"), store.Options{})
	must(t, err)
	defer func() { must(t, bucket.Close()) }()

	var name record.Name
	box.Eventually(t, patience, "a record", func(ctx context.Context) error {
		all, err := record.List(ctx, bucket, "")
		if err == nil {
			name, err = record.Choose(all, record.KeyID(&key.PublicKey), "")
		}
		return err
	})
	saved, err := record.Read(t.Context(), bucket, name, key)
	must(t, err)
	state, err := fsm.Unmarshal(saved.State)
	must(t, err)
	checkEqual(t, "the record's tokens", len(state.Tokens), len(reported[[]wire.Token](t, r, "m1/tokens")))
	for _, id := range []string{"weekly", "snapshots"} {
		checkEqual(t, "the record's plan", state.Plans[id].ID, id)
	}
	checkEqual(t, "the files that the record lacks", len(saved.Omitted), 0)
}
