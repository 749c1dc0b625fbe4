package config

import (
	"net/url"
	"path/filepath"
	"strings"

	"roundtable/backup/store"
	"roundtable/internal/fsutil"
)

// effectChecks are the checks behind Ineffective. Each applies to every role, so it tests for the role that it needs.
var effectChecks = []func(*Config, *problems){
	(*Config).checkUnusedKeys,
	(*Config).checkJobsLink,
	(*Config).checkReaderStore,
	(*Config).checkRepositoryUse,
	(*Config).checkGenesisIsAFile,
	(*Config).checkOneBootstrapSource,
	(*Config).checkPasted,
}

// Ineffective reports the settings of a valid configuration that cannot take effect. A home with such a setting may
// have run for years, and refusing to start would take its node away. So a start only warns of them, while config
// check, reload and a live change refuse them. See Problems.
func (c *Config) Ineffective() error {
	var found problems
	for _, check := range effectChecks {
		check(c, &found)
	}
	return found.join()
}

func (c *Config) checkJobsLink(found *problems) {
	if c.jobsShareAFolder(fsutil.SamePath) {
		found.add(c, "jobs.dir", jobsFolderHint, "is a link to the home or to the folder of config.toml")
	}
}

func (c *Config) checkReaderStore(found *problems) {
	if !c.Manager.Reader {
		return
	}
	c.checkReaderFolder(found, fsutil.InsideByLinksOfDir)
	if err := store.CheckS3Parameters(c.Reader.Store); err != nil {
		found.add(c, "reader.store", "correct this parameter: the store cannot be opened with it", "%v", err)
	}
}

func (c *Config) checkRepositoryUse(found *problems) {
	b := c.Backup
	choosesBootstrapSource := len(b.Repositories)-len(b.Writable()) > 1
	if b.Repositories[b.Repository].ReadOnly && !choosesBootstrapSource {
		found.add(c, "backup.repository", "name a repository that this cluster writes to, or omit this key",
			"is read_only, so backups do not go there")
	}
	for _, name := range b.RepositoryNames() {
		u, err := url.Parse(b.Repositories[name].URL)
		if err == nil && u.Scheme == "file" && fsutil.InsideByLinksOfDir(c.Node.DataDir, u.Path) {
			found.add(c, repositoriesKey+"."+name+".url", "keep backups in a folder of their own, best on another disk",
				"is inside the node's data directory, so it would be lost together with the data")
		}
	}
}

func (c *Config) checkGenesisIsAFile(found *problems) {
	if strings.Contains(c.Bootstrap.Genesis, "://") {
		found.add(c, "bootstrap.genesis", "download the file, and give its path",
			"is a URL, so a node without data cannot start from it")
	}
}

// Validation compares paths by name, as earlier releases did. What only links reveal is left to Ineffective.

func sameName(a, b string) bool { return filepath.Clean(a) == filepath.Clean(b) }
