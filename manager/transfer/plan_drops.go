package transfer

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// findDrops lists the settings and keys that this host has, and would no longer have after the import.
func (p *Plan) findDrops() error {
	add := func(name string, before, after []byte) {
		for _, setting := range FileDifference(name, before, after).Dropped {
			p.Drops = append(p.Drops, name+": "+setting)
		}
	}
	add("config.toml", p.original, p.text)
	for _, f := range p.files {
		before, err := os.ReadFile(filepath.Join(p.config.Manager.Home, f.Path))
		switch {
		case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrPermission): // the manager cannot be using it either
		case err != nil:
			return err
		default:
			add(f.Path, before, f.Content)
		}
	}
	return nil
}
