package support

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/config"
	"roundtable/internal/antelope/nodeargs"
	"roundtable/internal/feature/finalizerkey"
	"roundtable/internal/lib/netaddr"
	"roundtable/internal/lib/redact"
	"roundtable/internal/lib/stuck"
	"roundtable/manager/internal/jobs"
	"roundtable/manager/internal/secrets"
)

// HideSecrets keeps the process-wide redactor updated with a member's secrets. settings returns the current
// configuration.
func HideSecrets(settings func() *config.Config) {
	redact.Follow(func() []string { return secretsOf(settings()) })
}

// secretsOf collects the values of a member's secrets from its configuration, its files and the environment.
func secretsOf(c *config.Config) []string {
	values := secretSettings(c)
	for _, file := range jobs.SecretFiles(c) {
		values = append(values, findIn(file, secrets.InFile)...)
	}
	for _, program := range secrets.Tagged(c, "program") {
		values = append(values, findIn(program, secrets.InScript)...)
	}
	for _, entry := range os.Environ() {
		if name, value, _ := strings.Cut(entry, "="); secrets.IsSecretName(name) || secrets.AssignsSecret(name, value) {
			values = append(values, secrets.Sift(entry, []string{value})...)
		}
	}
	settings := nodeargs.Parse(c.Node.Args).Settings()
	keyFile := filepath.Join(c.Manager.Home, finalizerkey.File)
	template, _ := c.Template()
	for _, file := range []string{template, keyFile, nodeConfigFile(c)} {
		text, _ := secrets.ReadWhole(file) // the file may not exist
		for line := range strings.Lines(text) {
			parsed, _ := nodeargs.ParseINI(line) // line by line, so that one bad line does not expose other secrets
			settings = append(settings, parsed...)
		}
	}
	for _, s := range settings {
		if _, err := strconv.Atoi(s.Value); err != nil && nodeargs.MayBeSecret(s.Key) && !s.IsHarmless() { // hiding a number would garble the log
			values = append(values, secrets.InVariable(s.Key, strings.Trim(s.Value, `"`))...)
		}
	}
	names := publishedNames(c, settings)
	return slices.DeleteFunc(values, func(value string) bool { return slices.Contains(names, value) })
}

// findIn returns the secrets in a path. A path that hangs must not keep the others' secrets from being learned. Those
// that it gave earlier stay hidden.
func findIn(path string, find func(string) []string) []string {
	values, _ := stuck.Try(path, func() ([]string, error) { return find(path), nil })
	return values
}

// publishedNames returns the names that a member shows to others. They are never secret, wherever else they occur.
func publishedNames(c *config.Config, settings []nodeargs.Setting) []string {
	names := slices.Concat([]string{c.Manager.ID, c.Cluster.Name, c.Node.ConfigMapKey}, c.Cluster.Producers, c.Hosts(),
		c.Backup.RepositoryNames())
	addresses := slices.Concat(c.Manager.Join, c.Node.Peers)
	for _, s := range settings {
		if s.Key == "p2p-peer-address" {
			addresses = append(addresses, s.Value)
		}
	}
	for _, address := range addresses {
		host, _, _ := netaddr.Split(address)
		names = append(names, host, address)
	}
	for _, address := range secrets.Tagged(c, "url") {
		names = append(names, secrets.NamesInStore(address)...)
	}
	return names
}

// secretSettings returns the secrets in the settings tagged as secret.
func secretSettings(c *config.Config) (values []string) {
	for name, value := range c.Node.Env {
		values = append(values, secrets.InVariable(name, value)...)
	}
	rest := *c
	// handled separately, since their names matter
	rest.Node.Args = nil
	rest.Node.Env = nil
	for _, address := range secrets.Tagged(rest, "url") {
		values = append(values, secrets.Sift(address, secrets.InURL(address, false))...)
	}
	for _, value := range secrets.Tagged(rest, "all") {
		values = append(values, secrets.InVariable("", value)...)
	}
	return values
}

func nodeConfigFile(c *config.Config) string { return filepath.Join(c.Node.ConfigDir, "config.ini") }
