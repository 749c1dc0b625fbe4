package versions

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Retain removes downloaded versions, except the `keep` newest ones, the current one and the needed ones, and returns
// the removed tags. It never removes a version that an operator installed.
func (h *Home) Retain(keep int, needed ...string) (removed []string, err error) {
	all, err := h.List()
	if err != nil {
		return nil, err
	}
	type fetched struct {
		tag string
		at  time.Time
	}
	var old []fetched
	for _, v := range all {
		info, err := os.Lstat(filepath.Join(h.folder(v.Tag), stagedName))
		if err != nil || v.Current || slices.Contains(needed, v.Tag) {
			continue
		}
		if link, err := os.Readlink(h.folder(v.Tag)); err == nil && link != "" {
			continue // a symlink made by Link, so an operator installed it
		}
		old = append(old, fetched{v.Tag, info.ModTime()})
	}
	slices.SortFunc(old, func(a, b fetched) int { return b.at.Compare(a.at) })
	for _, v := range old[min(max(keep, 0), len(old)):] {
		if failed := h.Remove(v.tag); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		removed = append(removed, v.tag)
	}
	return removed, err
}
