package archive

import (
	"testing"
	"testing/synctest"
	"time"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
)

func TestAnAuditFindsAHoleInTheMiddle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const head = 3_000_000
		hole := Range{1_000_000, 1_999_999}
		s := &largeStore{memoryStore: newStore(), t: t, blocks: ranges{{block.First, head - 1}}.without(ranges{hole})}
		a := s.open(t, t.TempDir())
		feed(t, a, mainChain(head, head+10))
		catchUp(t, a)
		equal(t, "unchecked before the audit", a.Status().Unchecked, []Range{{block.First, head - 1}})
		catchUpAndAudit(t, a)
		equal(t, "unchecked after it", a.Status().Unchecked, nil)
		wantGaps(t, a, hole)
	})
}

func TestDamageShowsUntilItIsRepaired(t *testing.T) {
	for finder, find := range map[string]func(*testing.T, *Archive){
		"the audit": catchUpAndAudit,
		"a client":  func(t *testing.T, a *Archive) { _ = errorOfNumber(t, a, 250) },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, name := storeWith(t, mainChain(100, 499)), bundleName(200)
			intact := s.objects[name]
			s.objects[name] = []byte{}
			a := open(t, s.config(t.TempDir()))
			feed(t, a, mainChain(500, 510))
			catchUp(t, a)
			find(t, a)
			time.Sleep(time.Hour)
			catchUp(t, a)
			equal(t, "the conflict that "+finder+" has found", a.Status().FirstConflict, name)

			s.objects[name] = intact
			time.Sleep(maxRecheckInterval)
			catchUp(t, a)
			equal(t, "conflicts after the repair", a.Status().Conflicts, nil)
		})
	}
}

func TestUnlistedConflictsAreCounted(t *testing.T) {
	const files = maxListedConflicts + 5
	a := open(t, newStore().config(t.TempDir()))
	for i := range uint32(files) {
		_ = a.recordConflict(bundleName(i*dbin.BundleSize), dbin.ErrFormat)
	}
	equal(t, "the number of conflicts", a.Status().ConflictCount, files)
}
