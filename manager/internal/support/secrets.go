package support

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"roundtable/config"
	"roundtable/internal/finalizerkey"
	"roundtable/internal/nodeargs"
	"roundtable/manager/internal/jobs"
	"roundtable/manager/internal/jobs/command"
	"roundtable/manager/internal/jobs/spec"
	"roundtable/manager/internal/redact"
)

// secretsOf collects the values of a member's secrets from its configuration, its files and the environment.
func secretsOf(c *config.Config) []string {
	values := slices.Collect(maps.Values(c.Node.Env))
	for _, file := range jobs.SecretFiles(c) {
		values = append(values, redact.InFile(file)...)
	}
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); redact.IsSecretName(name) {
			values = append(values, value)
		}
	}
	settings := nodeargs.Parse(c.Node.Args).Settings()
	keyFile := filepath.Join(c.Manager.Home, finalizerkey.File)
	for _, file := range []string{c.Node.ConfigTemplate, keyFile, nodeConfigFile(c)} {
		text, _ := redact.ReadFile(file) // there may be none
		for line := range strings.Lines(text) {
			parsed, _ := nodeargs.ParseINI(line) // line by line, so that one mistake hides no other secret
			settings = append(settings, parsed...)
		}
	}
	for _, s := range settings {
		if !isPlain(s) {
			values = append(values, s.Value, strings.Trim(s.Value, `"`))
		}
	}
	for _, address := range c.LastResort.APIs {
		values = append(values, redact.InURL(address, true)...)
	}
	addresses := []string{
		c.Signer.URL, c.Upgrade.Source, c.Upgrade.Checksums, c.Bootstrap.Archive, c.Bootstrap.Snapshot, c.Reader.Store,
	}
	for _, r := range c.Backup.Repositories {
		addresses = append(addresses, r.URL)
	}
	for _, address := range addresses {
		values = append(values, redact.InURL(address, false)...)
	}
	return append(values, secretsOfJobs(c.Jobs.Dir)...)
}

func nodeConfigFile(c *config.Config) string { return filepath.Join(c.Node.ConfigDir, "config.ini") }

// secretsOfJobs returns the secrets of the jobs' commands, and the contents of the private data files beside them.
func secretsOfJobs(dir string) []string {
	values := redact.InPrivateFiles(dir)
	entries, _ := os.ReadDir(dir) // there may be no jobs
	for _, entry := range entries {
		if id, isJob := strings.CutSuffix(entry.Name(), ".toml"); isJob {
			text, _ := redact.ReadFile(filepath.Join(dir, entry.Name())) // a job that cannot be read does not run
			if job, err := spec.Parse(id, []byte(text), dir); err == nil && job.Command != nil {
				values = append(values, command.Secrets(*job.Command)...)
			}
		}
	}
	return values
}
