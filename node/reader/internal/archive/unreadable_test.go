package archive

import (
	"context"
	"testing"

	"roundtable/backup"
	"roundtable/node/reader/internal/dbin"
)

// coldStore cannot deliver one of its files, as after a lifecycle rule has moved it to an archive tier.
type coldStore struct {
	*memoryStore
	cold string
}

func (s coldStore) Get(ctx context.Context, name string) ([]byte, error) {
	if name == s.cold {
		return nil, backup.ErrUnreadable
	}
	return s.memoryStore.Get(ctx, name)
}

func TestAnUnreadableFileHoldsUpNoUpload(t *testing.T) {
	lost := fork("lost", 350, 1)
	for name, cold := range map[string]string{
		"the oldest bundle":         bundleName(2),
		"a bundle that we have too": bundleName(300),
		"a forked block":            oneBlockNames(dbin.ForkedBlocks, "", lost)[0],
	} {
		t.Run(name, func(t *testing.T) {
			s := storeWith(t, mainChain(2, 399))
			must(t, s.Put(t.Context(), oneBlockNames(dbin.ForkedBlocks, "", lost)[0], fileOf(t, lost)))
			config := s.config(t.TempDir())
			config.openStore = func(context.Context) (backup.Store, error) { return coldStore{s, cold}, nil }
			a := open(t, config)
			feed(t, a, mainChain(300, 350), lost, mainChain(351, 610))
			catchUp(t, a)
			s.wantBundles(t, mainChain(2, 599))
			equal(t, "the conflict", a.Status().FirstConflict, cold)
		})
	}
}
