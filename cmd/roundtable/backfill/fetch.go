package backfill

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"

	"roundtable/internal/fsutil"
	"roundtable/internal/hint"
	"roundtable/internal/redact"
	"roundtable/node/source"
)

const downloadRetries = 5

// parseSource returns the range's snapshot or genesis. It opens nothing.
func (r Range) parseSource() (from source.Source, err error) {
	name := cmp.Or(r.Genesis, r.Snapshot)
	if path, isLocal := localPath(name); isLocal {
		name, err = fsutil.Abs(path)
		if err != nil {
			return from, err
		}
	}
	from, err = source.Parse(name, r.SHA256)
	if errors.Is(err, source.ErrUnprotected) {
		return from, hint.With(err, "use https://, or create the plan with --checksums FILE")
	}
	return from, err
}

// localPath returns the file that a path or a file:// URL names.
func localPath(name string) (path string, ok bool) {
	if !source.IsURL(name) {
		return name, true
	}
	if u, err := url.Parse(name); err == nil && u.Scheme == "file" {
		return u.Path, true
	}
	return "", false
}

// fetch gets the range's snapshot or genesis into dir, unless nodeos can read it where it is. It returns the arguments
// that start nodeos from it.
func (j Job) fetch(ctx context.Context, dir string) (args []string, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("the range's snapshot or genesis: %w", err)
		}
	}()
	if path, isLocal := localPath(cmp.Or(j.Genesis, j.Snapshot)); isLocal {
		if err := redact.CheckPath(path); err != nil {
			return nil, hint.With(err, "run this where the plan's files are, or create the plan with URLs")
		}
	}
	from, err := j.parseSource()
	if err != nil {
		return nil, err
	}
	reported := ""
	t := &source.Transfer{
		From: from, Dir: filepath.Join(dir, "download"), SumBy: "plan", Retries: downloadRetries, Step: func(string) {},
		Disk: source.Disk{Free: fsutil.Available, Advice: "free some space there, or set --work-dir to a larger disk"},
		Report: func(_, _ int64, step string) {
			if step != reported {
				reported = step
				j.Say("%s %s", step, from)
			}
		},
		PassOver: func(name string) { j.Say("passing over %.200q, which is not chain data", name) },
	}
	if j.Genesis != "" {
		path, err := t.Run(ctx, func() (string, error) { return t.File.Name(), nil })
		return []string{"--genesis-json", path}, err
	}
	path, err := t.Snapshot(ctx, source.Destination{Path: filepath.Join(dir, "snapshot.bin")})
	return []string{"--snapshot", path}, cmp.Or(err, os.RemoveAll(t.Dir))
}
