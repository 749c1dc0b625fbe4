package backup

import (
	"context"
	"errors"
	"iter"

	"roundtable/internal/hint"
)

// errVanished means that an open repository has disappeared, whereas ErrNoRepository may mean that no backup was ever
// made.
var errVanished = hint.New("the repository has disappeared from its store",
	"check that its disk is mounted, and try again")

// lookupAttempts is how many lookups must fail before an object is reported missing, since the disk may be remounted
// between a failed lookup and the check that the repository still exists.
const lookupAttempts = 2

// presentStore is the store of an open repository. It reports an object as missing only if the repository itself still
// exists. A disk that gets unmounted looks like an empty store, in which every backup would seem damaged and every pack
// unused.
type presentStore struct{ Store }

// Get implements Store.
func (s presentStore) Get(ctx context.Context, name string) (object []byte, err error) {
	for range lookupAttempts {
		if object, err = s.Store.Get(ctx, name); !errors.Is(err, ErrNotFound) {
			break
		}
		if err := s.confirm(ctx); err != nil {
			return nil, err
		}
	}
	return object, err
}

// List implements Store.
func (s presentStore) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		empty := true
		for i := 0; i < lookupAttempts && empty; i++ {
			for object, err := range s.Store.List(ctx, prefix) {
				empty = false
				if !yield(object, err) || err != nil {
					return
				}
			}
			if err := s.confirm(ctx); err != nil {
				yield(Object{}, err)
				return
			}
		}
	}
}

// unconfirmed returns the repository without presentStore, whose checks cost up to three round trips per lookup. Use it
// only where wrongly treating an object as missing merely causes repeated work.
func (r *Repository) unconfirmed() *Repository {
	quick := *r
	if present, ok := r.store.(presentStore); ok {
		quick.store = present.Store
	}
	return &quick
}

// confirm fails unless the repository's format object exists.
func (s presentStore) confirm(ctx context.Context) error {
	_, err := s.Store.Get(ctx, formatName)
	switch {
	case errors.Is(err, ErrNotFound):
		return errVanished
	case errors.Is(err, ErrUnreadable):
		return nil
	}
	return err
}
