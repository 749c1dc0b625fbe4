package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
)

// summary holds what listing and sweeping need from a manifest, since a multi-terabyte backup's manifest takes
// megabytes. It is stored under summariesPrefix and is optional: without a matching summary, the manifest is read.
type summary struct {
	Version    int         `json:"version"`
	Repository string      `json:"repository"`
	Size       int64       `json:"manifest_size"` // size of the stored manifest
	Info       Info        `json:"info"`          // Bases is not stored, but derived from Packs and Tables
	Packs      []packRange `json:"packs"`
	Tables     []packRange `json:"tables"`

	computed bool // computed from the manifest, because no matching summary is stored
}

// packRange is a range of consecutively numbered packs or tables of one backup. Incremental backups share most of their
// packs, so a few runs cover tens of thousands of packs.
type packRange struct {
	Of    string `json:"of"`
	First uint32 `json:"first"`
	Last  uint32 `json:"last"`
}

const (
	summaryMagic = "RTSUMM1\n"
	maxSummary   = 1 << 18 // bytes, both as JSON and as stored; a larger summary is ignored

	// maxRequests is how many small requests run concurrently. A remote store takes tens of milliseconds for each.
	maxRequests = 32
	// manifestBytes limits the stored size of manifests read concurrently. At most two are parsed at a time, because a
	// small manifest can be large in memory.
	manifestBytes = 8 << 20
)

// forEach calls do for each element with limited concurrency, and stops at the first error.
func forEach[T any](ctx context.Context, concurrency int, list []T, do func(context.Context, T) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(concurrency)
	for _, v := range list {
		group.Go(func() error {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return do(ctx, v)
		})
	}
	return group.Wait()
}

// runsOf sorts references and merges consecutive ones.
func runsOf(refs []packRef) []packRange {
	sorted := make([]packRange, len(refs))
	for i, p := range refs {
		sorted[i] = packRange{p.Of, p.Number, p.Number}
	}
	slices.SortFunc(sorted, func(a, b packRange) int { return cmp.Or(cmp.Compare(a.Of, b.Of), cmp.Compare(a.First, b.First)) })
	runs := []packRange{}
	for _, next := range sorted {
		if n := len(runs) - 1; n >= 0 && runs[n].Of == next.Of && uint64(next.First) <= uint64(runs[n].Last)+1 {
			runs[n].Last = next.Last
			continue
		}
		runs = append(runs, next)
	}
	return slices.Clip(runs)
}

// summary requires that m was read from the store.
func (m *manifest) summary() *summary {
	return &summary{Version: formatVersion, Repository: m.Repository, Size: m.bytes, Info: m.info(),
		Packs: runsOf(m.Packs), Tables: runsOf(m.Tables), computed: true}
}

// summarize returns the summary of the manifest object o. If stored is set, it tries the stored summary first. It may
// fail with ErrNotFound or a *Damage.
func (r *Repository) summarize(ctx context.Context, o Object, stored bool) (*summary, error) {
	prefix, id, _ := strings.Cut(o.Name, "/")
	if stored {
		s, err := r.readSummary(ctx, id, o.Size)
		if err == nil {
			return s, nil
		}
		r.log.Debug("a summary is not used", "backup", id, "error", err) // fall back to the manifest
	}
	weight := min(max(o.Size, manifestBytes/2), manifestBytes)
	m, err := r.manifestThrottled(ctx, prefix+"/", id, o.Size, weight)
	if err != nil {
		return nil, err
	}
	defer r.reading.Release(weight)
	return m.summary(), nil
}

// readSummary reads the summary of a committed backup whose manifest has the given size.
func (r *Repository) readSummary(ctx context.Context, id string, size int64) (*summary, error) {
	object, err := r.store.Get(ctx, summariesPrefix+id)
	if err != nil {
		return nil, err
	}
	body, err := r.keys.open(object)
	if err != nil {
		return nil, err
	}
	var s summary
	if err := decodeJSON(summaryMagic, body, maxSummary, &s); err != nil {
		return nil, err
	}
	known := r.manifests[id]
	sameRepository := s.Version == formatVersion && s.Repository == r.format.id
	sameManifest := s.Info.ID == id && s.Size == size && (known == "" || known == s.Info.Manifest)
	if !sameRepository || !sameManifest {
		return nil, errors.New("the summary belongs to another manifest")
	}
	for _, p := range slices.Concat(s.Packs, s.Tables) { // sorted by backup
		if n := len(s.Info.Bases); p.Of != id && (n == 0 || s.Info.Bases[n-1] != p.Of) {
			s.Info.Bases = append(s.Info.Bases, p.Of)
		}
	}
	slices.Sort(s.Info.Bases)
	s.Info.Bases = slices.Compact(s.Info.Bases)
	return &s, nil
}

func (s summary) encode() ([]byte, error) {
	s.Info.Bases = nil
	return encodeJSON(summaryMagic, s)
}

// encodeJSON returns the magic, the checksum of the rest, and v as zstd-compressed JSON.
func encodeJSON(magic string, v any) ([]byte, error) {
	plain, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	e := newEncoder()
	defer func() { _ = e.Close() }()
	compressed := e.EncodeAll(plain, nil)
	s := sumOf(compressed)
	return slices.Concat([]byte(magic), s[:], compressed), nil
}

// verifiedPayload returns the compressed part of encodeJSON's output, if its checksum matches. kind names the object in
// errors.
func verifiedPayload(kind, magic string, body []byte) ([]byte, error) {
	rest, ok := bytes.CutPrefix(body, []byte(magic))
	if !ok || len(rest) < len(sum{}) {
		return nil, fmt.Errorf("the object is not a valid %s", kind)
	}
	if sumOf(rest[len(sum{}):]) != sum(rest[:len(sum{})]) {
		return nil, fmt.Errorf("the %s's checksum does not match", kind)
	}
	return rest[len(sum{}):], nil
}

// decodeJSON decodes a summary written by encodeJSON, allowing at most limit bytes of JSON.
func decodeJSON(magic string, body []byte, limit uint64, v any) error {
	compressed, err := verifiedPayload("summary", magic, body)
	if err != nil {
		return err
	}
	d := newDecoder(limit)
	defer d.Close()
	plain, err := d.DecodeAll(compressed, nil)
	if err != nil {
		return fmt.Errorf("decompress the summary: %w", err)
	}
	return json.Unmarshal(plain, v)
}

// writeSummary stores the summary of a committed backup. Summaries are only an optimization.
func (r *Repository) writeSummary(ctx context.Context, s *summary) {
	var sealed bytes.Buffer
	object, err := s.encode()
	if err == nil {
		object, err = r.keys.seal(object, &sealed)
	}
	if err == nil {
		err = r.store.Put(ctx, summariesPrefix+s.Info.ID, object)
	}
	if err != nil && !errors.Is(err, ErrExists) {
		r.log.Warn("cannot write a backup's summary; listings and sweeps will be slower", "backup", s.Info.ID, "error", err)
	}
}

// listCommitted lists the manifests of all committed backups, and which of them have a summary.
func (r *Repository) listCommitted(ctx context.Context) (manifests []Object, summaries map[string]bool, err error) {
	summaries = map[string]bool{}
	for o, err := range r.store.List(ctx, summariesPrefix) {
		if err != nil {
			return nil, nil, fmt.Errorf("list the backups: %w", err)
		}
		summaries[strings.TrimPrefix(o.Name, summariesPrefix)] = o.Size <= maxSummary
	}
	for o, err := range r.store.List(ctx, manifestsPrefix) {
		if err != nil {
			return nil, nil, fmt.Errorf("list the backups: %w", err)
		}
		if validID(strings.TrimPrefix(o.Name, manifestsPrefix)) == nil {
			manifests = append(manifests, o)
		}
	}
	return manifests, summaries, nil
}
