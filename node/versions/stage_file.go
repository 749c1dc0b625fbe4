package versions

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"net/url"
	"os"
	"path/filepath"

	"roundtable/internal/durable"
	"roundtable/internal/writeback"
)

// StageFile is Stage for an asset that the operator already has, and trusts. If tag is "", it is the version that the
// asset's binary reports.
func (h *Home) StageFile(ctx context.Context, asset io.Reader, name, tag string) (Staged, error) {
	scratchTag := "file-" + rand.Text()[:8]
	unlock, err := h.lockStage(ctx, scratchTag) // or a manager that starts would take the folders for leftovers
	if err != nil {
		return Staged{}, err
	}
	defer unlock()
	scratch := h.staging(scratchTag)
	defer func() { _ = os.RemoveAll(scratch) }() // Ensure removes what is left
	path := filepath.Join(scratch, filepath.Base(name))
	sum, size, err := h.copyAsset(asset, path)
	if err != nil {
		return Staged{}, homeError(scratch, err)
	}
	if tag == "" {
		if tag, err = h.versionOfAsset(ctx, path, size); err != nil {
			return Staged{}, err
		}
	}
	source := url.URL{Scheme: "file", Path: path}
	return h.Stage(ctx, Request{Tag: tag, Source: source.String(), SHA256: sum}, nil)
}

func (h *Home) copyAsset(asset io.Reader, path string) (sum string, size int64, err error) {
	if err := durable.MkdirAll(filepath.Dir(path)); err != nil {
		return "", 0, err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return "", 0, err
	}
	hash := sha256.New()
	size, err = io.Copy(io.MultiWriter(writeback.To(f), hash), io.LimitReader(asset, h.limits.asset+1))
	return hex.EncodeToString(hash.Sum(nil)), size, errors.Join(err, f.Close())
}

// versionOfAsset unpacks an asset next to itself, and asks its binary.
func (h *Home) versionOfAsset(ctx context.Context, path string, size int64) (string, error) {
	const placeholder = "unknown"
	dir, err := h.unpack(ctx, path, size, path+".unpacked", Request{Tag: placeholder}, func(int64, int64, string) {})
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(path + ".unpacked") }() // the caller tries again
	v, err := load(dir, placeholder)
	if err != nil {
		return "", err
	}
	return h.queryVersion(ctx, v.Binary, Genesis) // which may report any version
}
