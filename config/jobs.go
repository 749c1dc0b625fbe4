package config

import (
	"path/filepath"
)

// Jobs is where this member finds its job files.
type Jobs struct {
	// folder of job files (NAME.toml) and their keys; default: jobs.d in the home
	Dir string `toml:"dir" change:"manager"`
}

// checkJobs keeps the manager's own files out of the jobs folder, where a request could use one as an action's key
// file.
func (c *Config) checkJobs(found *problems) {
	if c.jobsShareAFolder(sameName) {
		found.add(c, "jobs.dir", jobsFolderHint, "must not be the home or the folder of config.toml")
	}
}

const jobsFolderHint = "give jobs a folder of their own, such as jobs.d"

func (c *Config) jobsShareAFolder(same func(a, b string) bool) bool {
	besideFile := c.file != "" && same(c.Jobs.Dir, filepath.Dir(c.file))
	return besideFile || same(c.Jobs.Dir, c.Manager.Home)
}
