package support

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"roundtable/chain/nodeargs"
	"roundtable/config"
	"roundtable/config/secrets"
	"roundtable/internal/memo"
	"roundtable/internal/redact"
	"roundtable/internal/stuck"
	"roundtable/jobs"
	"roundtable/node/finalizer"
)

// HideSecrets keeps the process-wide redactor updated with a member's secrets. settings returns the current
// configuration.
func HideSecrets(settings func() *config.Config) {
	redact.Follow(func() redact.Secrets { return secretsOf(settings()) })
}

func secretsOf(c *config.Config) redact.Secrets {
	return redact.Secrets{Own: credentialsOf(c), NodeSettings: secretNodeSettings(c)}
}

// credentialsOf returns the secrets in a member's secret files, in its URLs and in its environment.
func credentialsOf(c *config.Config) []string {
	values := secrets.Credentials(strings.Join(os.Environ(), "\n"))
	for _, file := range jobs.SecretFiles(c) {
		// A file that hangs must not keep the others from being read. What it gave earlier stays hidden.
		found, _ := stuck.Try(file, func() ([]string, error) { return secrets.OfFile(file), nil })
		values = append(values, found...)
	}
	for _, address := range slices.Concat(secrets.Tagged(c, "url"), c.Cluster.OutsideAPIs, c.LastResort.APIs) {
		values = append(values, secrets.OfURL(address)...)
	}
	return values
}

// secretNodeSettings returns the values that nodeos may print and that may be secret: those of node.env, of options
// that hold keys, and of unknown plugins' options.
func secretNodeSettings(c *config.Config) []string {
	values := slices.Collect(maps.Values(c.Node.Env))
	for _, s := range nodeSettings(c) {
		if nodeargs.MayBeSecret(s.Key) {
			values = append(values, strings.Trim(s.Value, `"`))
		}
	}
	return slices.DeleteFunc(values, func(value string) bool {
		_, err := strconv.Atoi(value)
		return err == nil // hiding a number would garble block numbers
	})
}

func nodeSettings(c *config.Config) []nodeargs.Setting {
	settings := nodeargs.Parse(c.Node.Args).Settings()
	keyFile := filepath.Join(c.Manager.Home, finalizer.File)
	template, _ := c.Template()
	for _, file := range []string{template, keyFile, nodeConfigFile(c)} {
		inFile, _ := secretSettingsIn(file) // the file may not exist
		settings = append(settings, inFile...)
	}
	return settings
}

var secretSettingsIn = memo.PerFile(func(file string) (settings []nodeargs.Setting, err error) {
	text, err := secrets.ReadWhole(file)
	for line := range strings.Lines(text) {
		parsed, _ := nodeargs.ParseINI(line) // line by line, so that one bad line does not expose other secrets
		settings = append(settings, nodeargs.WithoutAccountLists(parsed)...)
	}
	return settings, err
})

func nodeConfigFile(c *config.Config) string { return filepath.Join(c.Node.ConfigDir, "config.ini") }
