package config

import (
	"net/url"
	"path/filepath"
	"strings"

	"roundtable/internal/lib/fsutil"
	"roundtable/internal/lib/s3params"
	"roundtable/internal/lib/userpath"
)

// Warnings reports settings that are accepted, so that a member keeps running with them, but that probably do not do
// what was intended. See Problems.
func (c *Config) Warnings() error {
	var found problems
	for _, stray := range c.strays {
		used, _ := userpath.Abs(stray.Path) // it exists, so the current folder is known
		found.add(c, stray.key, "write the full path of the one that you mean",
			"a relative path should lead to %s, but %s is used, as in earlier releases", stray.Meant, used)
	}
	if c.jobsShareAFolder(fsutil.SamePath) {
		found.add(c, "jobs.dir", jobsFolderHint, "is a link to the home or to the folder of config.toml")
	}
	if !c.HasNode() {
		return found.join()
	}
	if c.Manager.Reader {
		c.checkReaderFolder(&found, userpath.NamedInside)
		if err := s3params.Check(c.Reader.Store); err != nil {
			found.add(c, "reader.store", "correct this parameter: the store cannot be opened with it", "%v", err)
		}
	}
	c.warnOfRepositories(&found)
	if strings.Contains(c.Bootstrap.Genesis, "://") {
		found.add(c, "bootstrap.genesis", "download the file, and give its path",
			"is a URL, so a node without data cannot start from it")
	}
	return found.join()
}

func (c *Config) warnOfRepositories(found *problems) {
	b := c.Backup
	if b.Repositories[b.Repository].ReadOnly {
		found.add(c, "backup.repository", "name a repository that this cluster writes to, or omit this key",
			"is read_only, so backups do not go there")
	}
	for _, name := range b.RepositoryNames() {
		u, err := url.Parse(b.Repositories[name].URL)
		if err == nil && u.Scheme == "file" && userpath.NamedInside(c.Node.DataDir, u.Path) {
			found.add(c, repositoriesKey+"."+name+".url", "keep backups in a folder of their own, best on another disk",
				"is inside the node's data directory, so it would be lost together with the data")
		}
	}
}

// Validation compares paths by name, as earlier releases did. What only links reveal is a warning.

func sameName(a, b string) bool { return filepath.Clean(a) == filepath.Clean(b) }

func insideByName(dir, path string) bool {
	name, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(name)
}
