package backup

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

// Limits on a manifest. Anyone with write access to the store can forge one, and it is parsed on nodeos' host by a
// memory-limited process. Real backups are far smaller: 1 TiB of blocks fills 65,536 packs.
const (
	maxFiles    = 1 << 18  // files and folders
	maxNames    = 16 << 20 // bytes of all paths together
	maxPacks    = 1 << 19  // 8 TiB
	maxTables   = 1 << 10
	maxOrigins  = 1 << 13 // other backups that a manifest refers to
	maxManifest = 1 << 28 // bytes of JSON
	maxValue    = 64 << 10
	maxWindow   = 8 << 20 // the zstd window
)

var errValueTooLong = errors.New("a JSON value is too long")

// parseManifest decodes the output of encode, and checks that it is consistent.
func parseManifest(body []byte) (*manifest, error) {
	compressed, err := verifiedPayload("manifest", manifestMagic, body)
	if err != nil {
		return nil, err
	}
	plain, err := zstd.NewReader(bytes.NewReader(compressed), zstd.WithDecoderConcurrency(1), zstd.WithDecoderLowmem(true), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return nil, fmt.Errorf("decompress the manifest: %w", err)
	}
	defer plain.Close()
	d := &manifestDecoder{in: &valueLimiter{r: io.LimitReader(plain, maxManifest)}, origins: map[string]string{}}
	d.Decoder = json.NewDecoder(d.in)
	d.DisallowUnknownFields()
	m := new(manifest)
	if err := d.read(m); err != nil {
		return nil, fmt.Errorf("read the manifest: %w", err)
	}
	if err := m.check(); err != nil {
		return nil, err
	}
	return m, nil
}

// manifestDecoder streams a manifest element by element, never holding all of its JSON in memory.
type manifestDecoder struct {
	*json.Decoder
	in      *valueLimiter
	names   int               // bytes of paths so far
	origins map[string]string // interned backup IDs
}

// valueLimiter fails if a single JSON value is too long, because json.Decoder buffers a whole value.
type valueLimiter struct {
	r         io.Reader
	remaining int
}

func (m *valueLimiter) Read(b []byte) (int, error) {
	if m.remaining <= 0 {
		return 0, errValueTooLong
	}
	n, err := m.r.Read(b[:min(len(b), m.remaining)])
	m.remaining -= n
	return n, err
}

// next reads a token: a key, or a bracket.
func (d *manifestDecoder) next() (json.Token, error) {
	d.in.remaining = maxValue
	return d.Token()
}

// more calls More with a fresh read limit.
func (d *manifestDecoder) more() bool {
	d.in.remaining = maxValue
	return d.More()
}

func (d *manifestDecoder) read(m *manifest) error {
	if t, err := d.next(); err != nil || t != json.Delim('{') {
		return errors.Join(errors.New("expected a JSON object"), err)
	}
	fields := map[string]any{
		"version": &m.Version, "repository": &m.Repository, "id": &m.ID, "ahead": &m.Ahead, "meta": &m.Meta, "size": &m.Size, "data": &m.Data, "entries": &m.Entries,
	}
	for d.more() {
		t, err := d.next()
		if err != nil {
			return err
		}
		key, _ := t.(string)
		switch field, ok := fields[key]; {
		case ok:
			d.in.remaining = maxValue
			err = d.Decode(field)
		case key == "files":
			m.Files, err = list(d, key, maxFiles, func(f *file) error {
				d.names += len(f.Path)
				if d.names > maxNames {
					return errors.New("the file paths exceed the size limit")
				}
				return nil
			})
		case key == "packs":
			m.Packs, err = list(d, key, maxPacks, d.internID)
		case key == "tables":
			m.Tables, err = list(d, key, maxTables, d.internID)
		default:
			err = fmt.Errorf("unknown field %.40q", key)
		}
		if m.Version > cutVersion { // the version comes first; a newer one may explain any other error
			return fmt.Errorf("%w: it has format version %d, and this release supports up to %d",
				ErrNewer, m.Version, cutVersion)
		}
		if err != nil {
			return err
		}
	}
	if _, err := d.next(); err != nil {
		return err
	}
	if _, err := d.next(); !errors.Is(err, io.EOF) {
		return errors.Join(errors.New("unexpected data after the JSON object"), err)
	}
	return nil
}

// internID interns the ID of the backup that wrote a pack or table.
func (d *manifestDecoder) internID(p *packRef) error {
	id, ok := d.origins[p.Of]
	if !ok {
		if len(d.origins) > maxOrigins {
			return fmt.Errorf("it refers to more than %d backups", maxOrigins)
		}
		id = p.Of
		d.origins[id] = id
	}
	p.Of = id
	return nil
}

// list reads an array of bounded length.
func list[T any](d *manifestDecoder, name string, limit int, check func(*T) error) ([]T, error) {
	switch t, err := d.next(); {
	case err != nil:
		return nil, err
	case t == nil: // null
		return nil, nil
	case t != json.Delim('['):
		return nil, errors.New("expected a JSON array")
	}
	all := []T{}
	for d.more() {
		if len(all) == limit {
			return nil, fmt.Errorf("it has more than %d %s", limit, name)
		}
		var elem T
		d.in.remaining = maxValue
		if err := d.Decode(&elem); err != nil {
			return nil, err
		}
		if err := check(&elem); err != nil {
			return nil, err
		}
		all = append(all, elem)
	}
	_, err := d.next()
	return all, err
}
