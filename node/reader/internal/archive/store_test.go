package archive

import (
	"bytes"
	"context"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"roundtable/node/reader/internal/block"
	"roundtable/node/reader/internal/dbin"
	"roundtable/test/fakes"
)

func heapSize() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // the second one empties pools
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestTheStoreIsAwayForAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.setAway(true)
		config := s.config(t.TempDir())
		config.segmentSize, config.OneBlocks = 0, true
		a := open(t, config)
		run(t, a)

		const perMinute, payload = 120, 6 << 10
		var early int
		next := uint32(2)
		for minute := 1; minute <= 60; minute++ {
			for _, b := range mainChain(next, next+perMinute-1) {
				b.Payload = bytes.Repeat(b.ID[:], payload/len(b.ID))
				must(t, a.Append(b))
			}
			next += perMinute
			time.Sleep(time.Minute)
			synctest.Wait()
			status := a.Status()
			wantError(t, "StoreError", status.StoreError, errAway)
			equal(t, "lag", status.Lag, time.Duration(minute)*time.Minute)
			if minute == 10 {
				early = heapSize()
			}
		}
		if growth, limit := heapSize()-early, 50*perMinute*payload/10; growth > limit {
			t.Errorf("the heap grew by %d bytes in 50 minutes, want at most %d: a tenth of the blocks", growth, limit)
		}
		equal(t, "spooled files", a.Status().SpooledFiles, 72+60*perMinute)
		must(t, errorOfNumber(t, a, 50))

		s.setAway(false)
		time.Sleep(maxRetryDelay)
		synctest.Wait()
		status := a.Status()
		must(t, status.StoreError)
		equal(t, "spooled files, lag, uploaded", []int{status.SpooledFiles, int(status.Lag), int(status.Uploaded)},
			[]int{0, 0, 7199})
		equal(t, "uploads", status.Uploads, 72+60*perMinute)
		if status.UploadFailures < uint64(time.Hour/maxRetryDelay) {
			t.Errorf("%d failures in an hour", status.UploadFailures)
		}
		equal(t, "bundles", len(s.names(dbin.Bundles)), 72)
		equal(t, "one-block files", len(s.names(dbin.OneBlocks)), 60*perMinute)
		if segments, err := a.journal.segments(); err != nil || len(segments) > 2 {
			t.Errorf("the journal still has the segments %v, %v", segments, err)
		}
	})
}

func TestFinishAndThrottleWaitForTheStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.setAway(true)
		config := s.config(t.TempDir())
		config.Patience = time.Hour
		a := open(t, config)
		run(t, a)
		var err error
		for _, b := range mainChain(2, 10_000) {
			must(t, a.Append(b))
			if err = a.Throttle(t.Context()); err != nil {
				break
			}
		}
		wantError(t, "Throttle", err, errAway)
		head := a.Status().Head
		if head > maxWaitingBlocks+(maxWaitingBundles+3)*dbin.BundleSize {
			t.Errorf("Throttle let the input run to block %d", head)
		}
		wantError(t, "Finish", a.Finish(t.Context()), errAway)

		s.setAway(false)
		must(t, a.Finish(t.Context()))
		s.wantBundles(t, mainChain(2, dbin.Base(head-1)-1))
	})
}

func TestFinishEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		s.setAway(true)
		a := open(t, s.config(t.TempDir()))
		feed(t, a, mainChain(2, 120))
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		err := a.Finish(ctx)
		wantError(t, "Finish", err, context.DeadlineExceeded)
		wantError(t, "Finish", err, errAway)

		s.setAway(false)
		must(t, reopen(t, a).Finish(t.Context()))
		s.wantBundles(t, mainChain(2, 99))
		equal(t, "one-block files", s.names(dbin.OneBlocks), oneBlockNames(dbin.OneBlocks, "", mainChain(100, 120)))
	})
}

func TestTwoReadersShareAStore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		early, late := open(t, s.config(t.TempDir())), open(t, s.config(t.TempDir()))
		run(t, early)
		run(t, late)
		feed(t, late, mainChain(250, 330), mainChain(560, 710))
		synctest.Wait()
		wantGaps(t, late, Range{329, 559})
		feed(t, early, mainChain(2, 710))
		time.Sleep(2 * searchInterval)
		synctest.Wait()

		s.wantBundles(t, mainChain(2, 699))
		for _, a := range []*Archive{early, late} {
			wantGaps(t, a)
			wantFinal(t, a, mainChain(2, 708), nil)
			status := a.Status()
			must(t, status.StoreError)
			equal(t, "conflicts", status.Conflicts, nil)
			equal(t, "spooled files", status.SpooledFiles, 0)
		}
	})
}

func TestClientsReadWhileBlocksMoveToTheStore(t *testing.T) {
	a := open(t, newStore().config(t.TempDir()))
	run(t, a)
	blocks := mainChain(2, 1500)
	var clients sync.WaitGroup
	for range 3 {
		clients.Go(func() {
			for next := uint32(2); next <= 1498; {
				span, changed := a.Span()
				if span.Final.Number() < next {
					<-changed
					continue
				}
				for b, err := range a.Final(t.Context(), next) {
					if err != nil || !same(b, blocks[next-2]) {
						t.Errorf("block %d: %v, %v", next, b, err)
						return
					}
					next++
				}
				if _, err := a.ByID(t.Context(), blocks[(next-2)/2].ID); err != nil {
					t.Errorf("an older block: %v", err)
				}
			}
		})
	}
	feed(t, a, blocks)
	must(t, a.Finish(t.Context()))
	clients.Wait()
}

func TestANewReaderServesOlderBundles(t *testing.T) {
	s := storeWith(t, mainChain(130, 1999), mainChain(2100, 2999))
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(3250, 3260))
	catchUp(t, a)
	if s.gets > 8 {
		t.Errorf("%d downloads to learn about 28 bundles", s.gets)
	}
	s.setAway(true)
	a = reopen(t, a)
	wantSpan(t, a, 130, 3258, 3260)
	wantGaps(t, a, Range{2000, 2099}, Range{3000, 3249})
	wantError(t, "an old block while the store is away", errorOfNumber(t, a, 500), errAway)
	s.setAway(false)
	wantFinal(t, a, mainChain(130, 1999), block.ErrGap)

	feed(t, a, mainChain(1900, 3255))
	must(t, a.Finish(t.Context()))
	s.wantBundles(t, mainChain(130, 3199))
}

func TestAnotherRunContinuesInTheSameStore(t *testing.T) {
	for name, dir := range map[string]func(string) string{
		"with the same folder": func(dir string) string { return dir },
		"with an empty folder": func(string) string { return t.TempDir() },
	} {
		t.Run(name, func(t *testing.T) {
			s := newStore()
			config := s.config(t.TempDir())
			config.OneBlocks = true
			for _, input := range [][]*block.Block{mainChain(2, 50), mainChain(2, 50), mainChain(51, 177), mainChain(178, 310)} {
				config.Dir = dir(config.Dir)
				a := open(t, config)
				feed(t, a, input)
				must(t, a.Finish(t.Context()))
				wantGaps(t, a)
				must(t, a.Close())
			}
			s.wantBundles(t, mainChain(2, 299))
			equal(t, "one-block files", s.names(dbin.OneBlocks), oneBlockNames(dbin.OneBlocks, "", mainChain(2, 310)))
		})
	}
}

func TestAStoreWithAnotherChainGetsNothing(t *testing.T) {
	for name, ours := range map[string][]*block.Block{
		"overlapping": mainChain(102, 510), "inside a bundle": mainChain(150, 160), "following": mainChain(300, 510),
		"preceding": mainChain(2, 101),
	} {
		t.Run(name, func(t *testing.T) {
			s := storeWith(t, blocksOf("other", 100, 299))
			before := s.names("")
			config := s.config(t.TempDir())
			config.OneBlocks = true
			a := open(t, config)
			feed(t, a, ours[:1])
			catchUp(t, a)
			feed(t, a, ours)
			wantError(t, "Finish", a.Finish(t.Context()), ErrOtherChain)
			equal(t, "files", s.names(""), before)
			status := a.Status()
			wantError(t, "StoreError", status.StoreError, ErrOtherChain)
			equal(t, "conflicts", len(status.Conflicts), 1)
			wantFinal(t, a, ours[:len(ours)-2], nil)

			clear(s.objects)
			must(t, a.Finish(t.Context()))
			equal(t, "conflicts", a.Status().Conflicts, nil)
			equal(t, "one-block files", len(s.names(dbin.OneBlocks)), len(ours))
		})
	}
}

func TestAnotherChainThatAppearsLaterIsNotOverwritten(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(2, 50))
	catchUp(t, a)
	s.putBundles(t, blocksOf("other", 100, 199))
	feed(t, a, mainChain(51, 900))
	wantError(t, "Finish", a.Finish(t.Context()), ErrOtherChain)
	s.wantBundles(t, mainChain(2, 99), blocksOf("other", 100, 199))
}

func TestADamagedBundleInTheStoreHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStore()
		name := dbin.Bundles + dbin.BundleName(100)
		must(t, s.Put(t.Context(), name, fileOf(t, mainChain(100, 150))))
		a := open(t, s.config(t.TempDir()))
		feed(t, a, mainChain(2, 610))
		wantError(t, "Finish", a.Finish(t.Context()), dbin.ErrShort)
		s.wantBundles(t, mainChain(2, 150), mainChain(200, 599))
		equal(t, "conflicts", len(a.Status().Conflicts), 1)
		wantFinal(t, a, mainChain(2, 608), nil)

		run(t, a)
		must(t, s.Delete(t.Context(), name))
		time.Sleep(6 * time.Minute)
		synctest.Wait()
		s.wantBundles(t, mainChain(2, 599))
		equal(t, "conflicts", a.Status().Conflicts, nil)
	})
}

func TestClientsGetNothingOfADamagedBundle(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(2, 610))
	catchUp(t, a)
	file := s.objects[dbin.Bundles+dbin.BundleName(100)]
	file[len(file)-1]++ // the checksum
	wantFinal(t, a, mainChain(2, 99), dbin.ErrDamaged)
}

func TestBundlesThatDisappearAreMissed(t *testing.T) {
	s := newStore()
	a := open(t, s.config(t.TempDir()))
	feed(t, a, mainChain(2, 910))
	catchUp(t, a)
	for _, base := range []uint32{0, 300, 800} {
		must(t, s.Delete(t.Context(), dbin.Bundles+dbin.BundleName(base)))
	}
	wantError(t, "a block of a deleted bundle", errorOfNumber(t, a, 350), block.ErrGap)
	catchUp(t, a)
	wantSpan(t, a, 100, 908, 910) // the oldest may have been pruned on purpose
	wantGaps(t, a, Range{300, 399})
	s.wantBundles(t, mainChain(100, 299), mainChain(400, 899)) // the newest was still in the journal

	for _, b := range mainChain(300, 399) {
		must(t, a.Fill(b))
	}
	catchUp(t, a)
	s.wantBundles(t, mainChain(100, 899))
}

func TestRealStores(t *testing.T) {
	check := func(t *testing.T, dir string, config Config) {
		lost := fork("lost", 50, 1)
		first := slices.Concat(mainChain(2, 50), lost, mainChain(51, 205))
		for _, input := range [][]*block.Block{first, mainChain(100, 305)} {
			config.Dir = t.TempDir()
			a := open(t, config)
			feed(t, a, input)
			must(t, a.Finish(t.Context()))
			wantFinal(t, a, mainChain(2, a.Status().Final), nil)
			wantByID(t, a, lost...)
		}
		file, err := os.ReadFile(filepath.Join(dir, "merged-blocks", "0000000200.dbin.zst"))
		must(t, err)
		equal(t, "the bundle's file", file, fileOf(t, mainChain(200, 299)))
	}
	t.Run("folder", func(t *testing.T) {
		dir := t.TempDir()
		check(t, dir, Config{Store: "file://" + dir})
	})
	t.Run("S3", func(t *testing.T) {
		server := fakes.S3(t)
		must(t, os.Mkdir(filepath.Join(server.Dir, "blocks"), 0o700))
		check(t, filepath.Join(server.Dir, "blocks", "eos"), Config{
			Store: "s3://blocks/eos?region=us-east-1&endpoint=" + url.QueryEscape(server.URL),
			Env:   []string{"AWS_ACCESS_KEY_ID=" + fakes.S3RootKey, "AWS_SECRET_ACCESS_KEY=" + fakes.S3RootSecret},
		})
	})
}

func TestPrefixesCoverARange(t *testing.T) {
	for r, want := range map[Range][]string{
		{120, 130}:                 {"00000001"},
		{399_999_950, 400_000_050}: {"03999999", "04000000"},
		{1_200, 3_400}:             {"000000"},
		{2, 4_000_000_000}:         {""},
	} {
		equal(t, "prefixes", prefixes(r), want)
	}
}

func TestConflictsOfOtherFilesDoNotHideABacklog(t *testing.T) {
	a := open(t, newStore().config(t.TempDir()))
	feed(t, a, mainChain(1000, 1010+(maxWaitingBundles+1)*dbin.BundleSize))
	must(t, a.pack(t.Context()))
	wantError(t, "an old bundle", a.recordConflict(bundleName(100), ErrEmpty), ErrEmpty)
	equal(t, "far behind", a.checkBacklog(), true)

	wantError(t, "a waiting bundle", a.recordConflict(bundleName(1000), ErrEmpty), ErrEmpty)
	equal(t, "far behind without the stuck bundle", a.checkBacklog(), false)
}
