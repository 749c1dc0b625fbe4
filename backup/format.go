package backup

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"roundtable/internal/hint"
)

const (
	// formatVersion is the version of a repository, of a summary, and of a manifest whose segments have fixed offsets.
	formatVersion = 1
	// cutVersion is the version of a manifest whose files may be cut by content. It is the newest that this release reads.
	cutVersion = 2
)

// format is the object that marks a store as a repository: a few lines of text, followed by their checksum.
type format struct {
	version int
	id      string // 32 hex digits
	check   []byte // the ID, age-encrypted, for checking keys; nil in an unencrypted repository
}

const (
	formatTitle = "roundtable backup repository\n"
	maxFormat   = 1 << 20
)

func (f format) encode() []byte {
	var b bytes.Buffer
	b.WriteString(formatTitle)
	fmt.Fprintf(&b, "version %d\nid %s\n", f.version, f.id)
	if f.check != nil {
		fmt.Fprintf(&b, "age %s\n", base64.StdEncoding.EncodeToString(f.check))
	}
	fmt.Fprintf(&b, "blake3 %s\n", sumOf(b.Bytes()))
	return b.Bytes()
}

// parseFormat accepts only the exact output of encode.
func parseFormat(object []byte) (format, error) {
	damaged := errors.New(`the repository's "format" object is damaged`)
	rest, ok := bytes.CutPrefix(object, []byte(formatTitle))
	if !ok || len(object) > maxFormat {
		return format{}, damaged
	}
	lines := strings.Split(string(rest), "\n")
	field := func(name string) (string, bool) {
		if len(lines) == 0 {
			return "", false
		}
		v, ok := strings.CutPrefix(lines[0], name+" ")
		if ok {
			lines = lines[1:]
		}
		return v, ok
	}
	v, ok := field("version")
	if !ok {
		return format{}, damaged
	}
	f := format{}
	var err error
	if f.version, err = strconv.Atoi(v); err != nil || f.version < 1 {
		return format{}, damaged
	}
	if f.version > formatVersion && bytes.HasSuffix(object, []byte("\nblake3 "+sumOf(object[:max(0, len(object)-len("blake3 \n")-64)]).String()+"\n")) {
		return format{}, hint.With(fmt.Errorf("%w: it has format version %d, and this release supports up to %d",
			ErrNewer, f.version, formatVersion), "upgrade Roundtable")
	}
	if f.id, ok = field("id"); !ok || len(f.id) != 32 {
		return format{}, damaged
	}
	if _, err := hex.DecodeString(f.id); err != nil {
		return format{}, damaged
	}
	if v, ok := field("age"); ok {
		if f.check, err = base64.StdEncoding.DecodeString(v); err != nil || len(f.check) == 0 {
			return format{}, damaged
		}
	}
	if f.version != formatVersion || !bytes.Equal(f.encode(), object) {
		return format{}, damaged
	}
	return f, nil
}

func newFormat(k keys) (format, error) {
	var id [16]byte
	_, _ = rand.Read(id[:]) // never fails
	f := format{version: formatVersion, id: hex.EncodeToString(id[:])}
	if k.encrypted() {
		var b bytes.Buffer
		check, err := k.marked(f.id).seal([]byte(f.id), &b)
		if err != nil {
			return format{}, err
		}
		f.check = check
	}
	return f, nil
}

// checkKeys checks that the keys belong to the repository.
func (f format) checkKeys(k keys) error {
	switch {
	case f.check == nil && !k.encrypted():
		return nil
	case f.check == nil:
		return hint.With(fmt.Errorf("%w: the repository is not encrypted, but a key is configured", ErrKey),
			"remove the key, or use an empty store for a new, encrypted repository")
	case !k.encrypted():
		return fmt.Errorf("%w: the repository is encrypted, but no key is configured", ErrKey)
	case len(k.identities) == 0:
		return fmt.Errorf("%w: the repository is encrypted, but only recipients are configured, not a key", ErrKey)
	}
	id, err := k.open(bytes.Clone(f.check))
	if err != nil || string(id) != f.id {
		return fmt.Errorf("%w: it was created with a different key: %w",
			ErrKey, errors.Join(err, errors.New(`the key check in its "format" object failed`)))
	}
	if len(k.recipients) == 0 {
		return nil // sufficient for reading
	}
	var b bytes.Buffer
	sealed, err := k.seal([]byte(f.id), &b)
	if err != nil {
		return err
	}
	if _, err := k.open(sealed); err != nil {
		return fmt.Errorf("%w: the configured key cannot decrypt data that is encrypted for the configured "+
			"recipients: %w", ErrKey, err)
	}
	return nil
}

// readFormat reads the format object, or returns ErrNotFound.
func readFormat(ctx context.Context, s Store) (format, error) {
	object, err := s.Get(ctx, formatName)
	if err != nil {
		return format{}, err
	}
	return parseFormat(object)
}
