package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
)

// presentStore is the store of an open repository. It reports an object as missing only while the repository itself is
// there. A disk that gets unmounted looks like an empty store, in which every backup would seem damaged and every pack
// unused.
type presentStore struct{ Store }

// Get implements Store.
func (s presentStore) Get(ctx context.Context, name string) ([]byte, error) {
	object, err := s.Store.Get(ctx, name)
	if !errors.Is(err, ErrNotFound) {
		return object, err
	}
	if err := s.confirm(ctx); err != nil {
		return nil, err
	}
	return s.Store.Get(ctx, name) // the disk may have come back just now
}

// List implements Store.
func (s presentStore) List(ctx context.Context, prefix string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		empty := true
		for object, err := range s.Store.List(ctx, prefix) {
			empty = false
			if !yield(object, err) || err != nil {
				return
			}
		}
		if err := s.confirm(ctx); err != nil {
			yield(Object{}, err)
		} else if empty { // as in Get
			s.Store.List(ctx, prefix)(yield)
		}
	}
}

// confirm returns ErrNoRepository if the repository is gone.
func (s presentStore) confirm(ctx context.Context) error {
	_, err := s.Store.Get(ctx, formatName)
	if errors.Is(err, ErrNotFound) {
		return fmt.Errorf("%w in this store anymore", ErrNoRepository)
	}
	return err
}
