package support

import (
	"os"
	"path/filepath"
	"strings"

	"roundtable/config"
	"roundtable/internal/finalizerkey"
	"roundtable/internal/nodeargs"
	"roundtable/internal/redact"
	"roundtable/manager/internal/jobs"
	"roundtable/manager/internal/jobs/command"
	"roundtable/manager/internal/jobs/spec"
	"roundtable/manager/internal/secrets"
)

// HideSecrets makes the process' redactor follow the secrets of a member. settings returns its current configuration.
func HideSecrets(settings func() *config.Config) {
	redact.Follow(func() []string { return secretsOf(settings()) })
}

// secretsOf collects the values of a member's secrets from its configuration, its files and the environment.
func secretsOf(c *config.Config) []string {
	values := secretSettings(c)
	for _, file := range jobs.SecretFiles(c) {
		values = append(values, secrets.InFile(file)...)
	}
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); secrets.IsSecretName(name) {
			values = append(values, value)
		}
	}
	settings := nodeargs.Parse(c.Node.Args).Settings()
	keyFile := filepath.Join(c.Manager.Home, finalizerkey.File)
	for _, file := range []string{c.Node.ConfigTemplate, keyFile, nodeConfigFile(c)} {
		text, _ := secrets.ReadFile(file) // there may be none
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
	return append(values, secretsOfJobs(c.Jobs.Dir)...)
}

// secretSettings returns the secrets in the keys that are tagged as such.
func secretSettings(c *config.Config) (values []string) {
	withoutArgs := *c
	withoutArgs.Node.Args = nil // they are judged option by option
	for _, address := range secrets.Tagged(withoutArgs, "url") {
		values = append(values, secrets.InURL(address, false)...)
	}
	for _, value := range secrets.Tagged(withoutArgs, "all") {
		values = append(append(values, value), secrets.InURL(value, true)...)
	}
	return values
}

func nodeConfigFile(c *config.Config) string { return filepath.Join(c.Node.ConfigDir, "config.ini") }

// secretsOfJobs returns the secrets of the jobs' commands, and the contents of the private data files beside them.
func secretsOfJobs(dir string) []string {
	values := secrets.InPrivateFiles(dir)
	entries, _ := os.ReadDir(dir) // there may be no jobs
	for _, entry := range entries {
		if id, isJob := strings.CutSuffix(entry.Name(), ".toml"); isJob {
			text, _ := secrets.ReadFile(filepath.Join(dir, entry.Name())) // a job that cannot be read does not run
			if job, err := spec.Parse(id, []byte(text), dir); err == nil && job.Command != nil {
				values = append(values, command.Secrets(*job.Command)...)
			}
		}
	}
	return values
}
