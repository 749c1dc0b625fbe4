package doctor

import (
	"context"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"strconv"
	"time"

	"roundtable/backup"
	"roundtable/backup/store"
	"roundtable/config"
)

// storeTimeout limits the check of a reader's store, including the search for credentials.
const storeTimeout = 30 * time.Second

const oneBlocksPrefix = "one-blocks/"

// checkReaderStore lists the store. It writes no test file, because a reader may not be allowed to delete it.
func (e *exam) checkReaderStore(ctx context.Context) {
	l := e.checkFor("reader store", "")
	r := e.cfg.Reader
	if e.skipIfInvalid(l, "reader.store", "reader.env_file") {
		return
	}
	if willBeCreated(r.Store) {
		l.ok("%s will be created at the first start", localPath(r.Store, "file"))
		return
	}
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	bucket, err := openStore(ctx, r)
	if err != nil {
		l.failWith(err, "")
		return
	}
	defer func() { _ = bucket.Close() }()
	if err := listStore(ctx, bucket); err != nil {
		l.failWith(err, "")
		return
	}
	l.ok("%s can be listed", store.Mask(r.Store))
	// A reader deletes only one-block files, so old object versions accumulate only if it prunes them.
	if f := bucket.Deletion(ctx, oneBlocksPrefix); r.PruneOneBlocks || !f.RulesRead {
		e.reportDeletion("reader store", f)
	}
}

// willBeCreated reports whether a store is a missing folder that opening it would create. On error it returns false, so
// the store is tested.
func willBeCreated(address string) bool {
	u, err := url.Parse(address)
	if err != nil || u.Scheme != "file" {
		return false
	}
	create, _ := strconv.ParseBool(u.Query().Get("create_dir"))
	_, err = os.Stat(u.Path)
	return create && errors.Is(err, fs.ErrNotExist)
}

func openStore(ctx context.Context, r config.Reader) (_ *store.Bucket, err error) {
	options := store.Options{Patience: -1}
	if r.EnvFile != "" {
		if options.Env, err = store.ReadEnv(r.EnvFile); err != nil {
			return nil, err
		}
	}
	return store.Open(ctx, r.Store, options)
}

func listStore(ctx context.Context, bucket *store.Bucket) error {
	for _, err := range bucket.List(ctx, backup.CheckObjectPrefix) { // this prefix avoids listing millions of block files
		if err != nil {
			return err
		}
	}
	return nil
}
