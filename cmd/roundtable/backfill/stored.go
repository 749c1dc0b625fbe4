package backfill

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"roundtable/backup"
	"roundtable/internal/hint"
	"roundtable/node/reader"
	"roundtable/node/reader/storemark"
)

var errNoChainID = hint.New("nodeos does not report its chain ID, so it cannot be compared with the store's",
	"check that --nodeos-config leaves the chain API on, and run this range again")

// missing returns the range's first and last blocks that are not in the store, or zeros. It fails if a bundle is
// damaged or does not link to its neighbors.
func (j Job) missing(ctx context.Context, listOnly bool) (first, last uint32, err error) {
	report, err := reader.Check(ctx, reader.CheckOptions{
		Store: j.Store, Env: j.Env, From: j.First - 1, To: j.Last + 1, ListOnly: listOnly,
	})
	if err != nil {
		return 0, 0, err
	}
	for _, p := range report.Problems {
		switch {
		case p.Last < j.First || p.First > j.Last: // a neighboring range's problem
		case p.Kind == "missing":
			first = cmp.Or(first, max(p.First, j.First))
			last = min(p.Last, j.Last)
		default:
			return 0, 0, hint.With(
				fmt.Errorf("the store's blocks %d to %d (merged-blocks/%010d.dbin.zst) are not usable: %s",
					p.First, p.Last, p.Last/bundleSize*bundleSize, p.Detail),
				"nothing is overwritten: find the bad bundles with roundtable reader check, move them aside, and run this again")
		}
	}
	return first, last, nil
}

// receiptKey names the marker object that records that the range's snapshot or genesis matches the store's chain.
func (j Job) receiptKey() string {
	const sampleSize = 1 << 20 // a snapshot identifies its block near the start of the file
	source, _, _ := strings.Cut(cmp.Or(j.Genesis, j.Snapshot), "?")
	digest := sha256.New()
	digest.Write([]byte(source))
	if file, err := os.Open(source); err == nil {
		_, _ = io.CopyN(digest, file, sampleSize) // at worst, a wrong digest causes an extra nodeos run
		file.Close()
	}
	return fmt.Sprintf("%sranges/%010d-%x", storemark.Folder, j.First, digest.Sum(nil)[:16])
}

// needsChainID reports whether a fully stored range must still be checked against the store's recorded chain ID.
func (j Job) needsChainID(ctx context.Context, s backup.Store) (bool, error) {
	marked, err := storemark.Check(ctx, s, "")
	if err != nil {
		return false, err
	}
	if !marked {
		j.Say("its bundles are intact and form one chain; the store does not record which chain")
		return false, nil
	}
	if _, err = s.Get(ctx, j.receiptKey()); errors.Is(err, backup.ErrNotFound) {
		return true, nil
	}
	return false, err
}

// checkChain rejects a store that is marked for a different chain, and marks an empty store for this one. chainID is ""
// if it is unknown.
func (j Job) checkChain(ctx context.Context, s backup.Store, chainID string) error {
	if chainID != "" {
		if err := storemark.ClaimIfEmpty(ctx, s, chainID); err != nil {
			return err
		}
	}
	switch marked, err := storemark.Check(ctx, s, chainID); {
	case err != nil || !marked:
		return err
	case chainID == "":
		return errNoChainID
	}
	if err := storemark.Create(ctx, s, j.receiptKey(), []byte(chainID+"\n")); !errors.Is(err, backup.ErrExists) {
		return err
	}
	return nil
}
