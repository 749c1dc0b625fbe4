// Package storemark records which chain a store of blocks belongs to. Blocks do not carry their chain's id.
//
// The marker is stored next to the three folders of block files, where Firehose's tools do not look.
package storemark

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"roundtable/backup"
	"roundtable/backup/store"
)

const (
	// Folder holds whatever Roundtable keeps in a store besides blocks.
	Folder = "roundtable/"
	// Name is the name of the marker object.
	Name = Folder + "chain.json"
)

// ErrOtherChain means that a store has the marker or the blocks of a different chain.
var ErrOtherChain = errors.New("the store holds another chain")

type mark struct {
	ChainID string `json:"chain_id"`
}

// Check reports whether a store has a marker, and fails if it names a different chain. An empty chainID matches any
// marker.
func Check(ctx context.Context, s backup.Store, chainID string) (marked bool, err error) {
	data, err := s.Get(ctx, Name)
	var m mark
	switch {
	case errors.Is(err, backup.ErrNotFound), errors.Is(err, store.Permission): // access may be limited to blocks
		return false, nil
	case err != nil:
		return false, err
	case json.Unmarshal(data, &m) != nil || m.ChainID == "":
		return false, fmt.Errorf("%s in the store is damaged; delete it to have the blocks checked instead", Name)
	case chainID != "" && m.ChainID != chainID:
		return true, fmt.Errorf("%w: %s names chain %.64q, and ours is %s; give each chain a store of its own",
			ErrOtherChain, Name, m.ChainID, chainID)
	}
	return true, nil
}

// Claim marks a store whose blocks are all known to belong to this chain. It fails if another chain claimed the store
// first, and does nothing if it lacks permission to write the marker.
func Claim(ctx context.Context, s backup.Store, chainID string) error {
	data, err := json.Marshal(mark{chainID})
	if err == nil {
		err = Create(ctx, s, Name, append(data, '\n'))
	}
	if err == nil || errors.Is(err, backup.ErrExists) || errors.Is(err, store.Permission) {
		_, err = Check(ctx, s, chainID)
	}
	return err
}

// ClaimIfEmpty claims a store that has no block files.
func ClaimIfEmpty(ctx context.Context, s backup.Store, chainID string) error {
	for _, folder := range []string{"merged-blocks/", "one-blocks/", "forked-blocks/"} {
		for _, err := range s.List(ctx, folder) {
			return err
		}
	}
	return Claim(ctx, s, chainID)
}

// Create is a Put that also works on servers that ignore conditional writes: it first checks whether the object exists.
func Create(ctx context.Context, s backup.Store, name string, body []byte) error {
	switch _, err := s.Get(ctx, name); {
	case errors.Is(err, backup.ErrNotFound):
		return s.Put(ctx, name, body)
	case err == nil, errors.Is(err, store.TooBig), errors.Is(err, backup.ErrUnreadable):
		return fmt.Errorf("%s: %w", name, backup.ErrExists)
	default:
		return err
	}
}
