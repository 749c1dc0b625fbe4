package transfer

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/config"
	"roundtable/internal/fsutil"
	"roundtable/jobs/spec"
)

// sharedJobFiles returns the files that another member needs to run a home's jobs: the jobs folder's contents, and keys
// stored elsewhere. It omits hidden files, job output, and files named only by jobs pinned to this member. If a job's file
// is refused, it returns the error with the paths that it can tell.
func sharedJobFiles(c *config.Config) (paths []string, err error) {
	dir := c.Jobs.Dir
	jobs, refused := spec.Read(dir)
	var local, needed []string
	for _, job := range jobs {
		var keys []string
		for _, file := range spec.KeyFiles(job.Spec) {
			keys = append(keys, spec.Path(dir, file))
		}
		named := slices.Concat(keys, ScriptsOf(job, dir), []string{filepath.Join(dir, job.Spec.ID+".toml")})
		if job.Spec.Member == c.Manager.ID {
			local = append(local, named...)
		} else {
			needed = append(needed, named...)
		}
		if job.Spec.Member == "" {
			paths = append(paths, keys...)
		}
		if job.Command != nil {
			local = append(local, job.Command.Write...)
		}
	}
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		path := filepath.Join(dir, name)
		switch {
		case name == "." && errors.Is(err, fs.ErrNotExist):
			return nil
		case name == "." || err != nil:
			return err
		case entry.IsDir() && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		}
		wanted := slices.Contains(needed, path) || (!strings.HasPrefix(entry.Name(), ".") && !isUnder(path, local...))
		if info, err := os.Stat(path); wanted && err == nil && info.Mode().IsRegular() {
			paths = append(paths, path)
		}
		return nil
	})
	paths = append(paths, filesInside(dir, needed)...) // the walk enters no linked or hidden folder
	slices.Sort(paths)
	if len(refused) > 0 {
		err = refused[0]
	}
	return slices.Compact(paths), err
}

// filesInside returns those paths that are regular files in dir, spelled so that they start with dir.
func filesInside(dir string, paths []string) (files []string) {
	for _, path := range paths {
		name, inside := fsutil.Inside(dir, path)
		if info, err := os.Stat(path); inside && err == nil && info.Mode().IsRegular() {
			files = append(files, filepath.Join(dir, name))
		}
	}
	return files
}

// ScriptsOf returns the paths in the jobs folder that a job's command names but does not write to.
func ScriptsOf(job spec.Job, dir string) []string {
	if job.Command == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Concat(job.Command.Run, job.Command.Remove), func(arg string) bool {
		return !fsutil.InsideByLinksOfDir(dir, arg) || isUnder(arg, job.Command.Write...)
	})
}

func isUnder(path string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return fsutil.InsideByName(dir, path) })
}
