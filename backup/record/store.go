package record

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"roundtable/backup"
	"roundtable/internal/security"
)

// Listed is a record in a store.
type Listed struct {
	Name
	Modified time.Time // by the store's clock
}

// List returns the records of one origin, or of all if that is "". Each origin's are sorted, oldest first.
func List(ctx context.Context, s backup.Store, origin string) (all []Listed, err error) {
	prefix := backup.RecordsPrefix
	if origin != "" {
		prefix += origin + "/"
	}
	for o, err := range s.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		if name, ok := ParseName(strings.TrimPrefix(o.Name, backup.RecordsPrefix)); ok {
			all = append(all, Listed{name, o.Modified})
		}
	}
	slices.SortFunc(all, func(a, b Listed) int { return compareNames(a.Name, b.Name) })
	return all, nil
}

// Read downloads and opens a record.
func Read(ctx context.Context, s backup.Store, name Name, key *ecdsa.PrivateKey) (Record, error) {
	sealed, err := s.Get(ctx, name.object())
	if err != nil {
		return Record{}, err
	}
	return Open(name, sealed, key)
}

// Query asks what a store has of a cluster and of those that were restored from it.
type Query struct {
	Origin     string `json:"origin"`
	Generation int64  `json:"generation"`
	CAs        string `json:"cas"` // the certificates that the cluster trusts, as PEM
}

// Found answers a Query.
type Found struct {
	Number int64     `json:"number"` // that of the generation's newest record; 0 if it has none
	Saved  time.Time `json:"saved"`  // when that was stored, by the store's clock
	Later  int64     `json:"later"`  // the newest later generation that a trusted CA key has signed; 0 if there is none
}

// Find answers a query. It downloads nothing unless a record claims a later generation.
func Find(ctx context.Context, s backup.Store, q Query) (f Found, err error) {
	keys, err := publicKeys(q.CAs)
	if err != nil {
		return f, err
	}
	all, err := List(ctx, s, q.Origin)
	if err != nil {
		return f, err
	}
	for _, r := range all {
		if r.Generation == q.Generation {
			f.Number = r.Number
			f.Saved = r.Modified
		}
		if r.Generation <= max(q.Generation, f.Later) || keys[r.Key] == nil {
			continue
		}
		sealed, err := s.Get(ctx, r.object())
		if err != nil {
			return f, err
		}
		if _, err := verify(r.Name, sealed, keys[r.Key]); err == nil {
			f.Later = r.Generation
		} else if !errors.Is(err, ErrForged) {
			return f, fmt.Errorf("%s: %w", r.Name, err)
		}
	}
	return f, nil
}

func publicKeys(certificates string) (map[string]*ecdsa.PublicKey, error) {
	list, err := security.ParseCertificates([]byte(certificates))
	keys := map[string]*ecdsa.PublicKey{}
	for _, c := range list {
		if key, ok := c.PublicKey.(*ecdsa.PublicKey); ok {
			keys[KeyID(key)] = key
		}
	}
	return keys, err
}

// Put stores a sealed record, and reads it back. It never replaces one.
func Put(ctx context.Context, s backup.Store, name Name, sealed []byte) error {
	if err := s.Put(ctx, name.object(), sealed); err != nil {
		return err
	}
	stored, err := s.Get(ctx, name.object())
	if err != nil || bytes.Equal(stored, sealed) {
		return err
	}
	return errors.New("the store returns other bytes than it was given")
}

// kept is what stays of an origin's records, besides the first of each generation after a takeover.
var kept = backup.Policy{Last: 5, Daily: 7}

// Prune removes the records before the given one that are no longer needed. A generation's first record stays for good,
// since old hosts may return after years, and trust only the CA of that time.
func Prune(ctx context.Context, s backup.Store, newest Name) error {
	all, err := List(ctx, s, newest.Origin)
	if err != nil {
		return err
	}
	var candidates []backup.Kept
	for i, r := range all {
		isFirst := r.Generation > 0 && (i == 0 || all[i-1].Generation != r.Generation)
		if !isFirst && compareNames(r.Name, newest) < 0 {
			candidates = append(candidates, backup.Kept{ID: r.object(), Created: r.Modified.UnixMilli()})
		}
	}
	for _, object := range kept.Expired(candidates, time.Time{}) { // the policy has no rule for ages
		if err := s.Delete(ctx, object); err != nil {
			return err
		}
	}
	return nil
}
